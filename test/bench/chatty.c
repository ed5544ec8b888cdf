/* Usage: chatty RATE LINES. Writes lines like those of a web server, each with its own write() at
 * RATE a second, or with 0 as fast as it can. Then it waits for a signal. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	long rate = argc == 3 ? strtol(argv[1], NULL, 10) : -1;
	unsigned seed = (unsigned)time(NULL);
	struct timespec next;

	if (rate < 0)
		return 2;
	clock_gettime(CLOCK_MONOTONIC, &next);
	for (long left = strtol(argv[2], NULL, 10); left > 0; left--) {
		printf("10.0.%03d.%03d \"GET /products/%06d HTTP/1.1\" 200 %05d \"Mozilla/5.0 "
		       "(X11; Linux)\" "
		       "%03d ms id=%08x\n",
		       rand_r(&seed) % 4, rand_r(&seed) % 256, rand_r(&seed) % 5000,
		       rand_r(&seed) % 20000, rand_r(&seed) % 200, rand_r(&seed));
		if (!rate)
			continue;
		fflush(stdout);
		next.tv_nsec += 1000000000 / rate;
		next.tv_sec += next.tv_nsec / 1000000000;
		next.tv_nsec %= 1000000000;
		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &next, NULL);
	}
	fflush(stdout);
	return pause();
}
