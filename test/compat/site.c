/* The program of the fixtures' stack, small enough to be stored. It answers each request on port
 * 8080 with the files that its arguments name. */
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

static void answer(int client, char **paths)
{
	static const char head[] = "HTTP/1.0 200 OK\r\n\r\n";
	char request[4096];

	if (read(client, request, sizeof request) <= 0 || write(client, head, sizeof head - 1) < 0)
		return;
	for (; *paths; paths++) {
		int file = open(*paths, O_RDONLY);

		sendfile(client, file, NULL, 4096);
		close(file);
	}
}

int main(int argc, char **argv)
{
	const struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(8080) };
	int listener = socket(AF_INET, SOCK_STREAM, 0);

	if (argc < 2 || bind(listener, (const struct sockaddr *)&any, sizeof any) ||
	    listen(listener, 16))
		return 1;
	for (int client; (client = accept(listener, NULL, NULL)) >= 0; close(client))
		answer(client, argv + 1);
	return 1;
}
