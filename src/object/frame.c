#include "object/frame.h"

#include "cluster/crc32c.h"
#include "os/fd.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <unistd.h>

const struct field blob_request_fields[] = {
	FIELD(1, blob_request, id, "id", 0),
	FIELD(2, blob_request, offset, "offset", 0),
	FIELD(3, blob_request, length, "length", 0),
	FIELD(4, blob_request, expendable, "expendable", 0),
	FIELD_END,
};

const struct field blob_file_fields[] = {
	FIELD(1, blob_file, id, "id", 0),
	FIELD(2, blob_file, age_s, "age_s", 0),
	FIELD_END,
};

const struct field blob_label_fields[] = {
	FIELD(1, blob_label, generation, "generation", 0),
	FIELD(2, blob_label, account_id, "account_id", 0),
	FIELD(3, blob_label, path, "path", 0),
	FIELD(4, blob_label, type, "type", 0),
	FIELD(5, blob_label, md5, "md5", 0),
	FIELD(6, blob_label, size, "size", 0),
	FIELD(7, blob_label, copies, "copies", 0),
	FIELD_END,
};

enum frame_type frame_type(const struct frame *f)
{
	return f->head[3];
}

struct str frame_payload(const struct frame *f)
{
	return str_make(f->payload,
	                f->head[0] | (size_t)f->head[1] << 8 | (size_t)f->head[2] << 16);
}

uint32_t frame_seed(struct str id, int64_t index)
{
	return crc32c((uint32_t)index, id.p, id.n);
}

static uint32_t checksum(const struct frame *f, uint32_t seed)
{
	return htole32(crc32c(crc32c(seed, f->head, 4), f->payload, frame_payload(f).n));
}

void frame_seal(struct frame *f, enum frame_type type, size_t n, uint32_t seed)
{
	uint32_t word = htole32((uint32_t)n | (uint32_t)type << 24);

	memcpy(f->head, &word, 4);
	word = checksum(f, seed);
	memcpy(f->head + 4, &word, 4);
}

void frame_make(struct frame *f, enum frame_type type, struct str payload, uint32_t seed)
{
	assert(payload.n <= BLOB_BLOCK);
	bytes_copy(f->payload, payload.p, payload.n);
	frame_seal(f, type, payload.n, seed);
}

static int io_failed(const char *what, struct err *e)
{
	if (errno == EAGAIN)
		errno = ETIMEDOUT;
	return err_sys(e, "%s a blob", what);
}

int frame_write(int fd, const struct frame *f, struct err *e)
{
	return frames_write(fd, str_make(f, FRAME_HEAD + frame_payload(f).n), e);
}

int frames_write(int fd, struct str frames, struct err *e)
{
	for (struct str rest = frames; rest.n;) {
		ssize_t n = write(fd, rest.p, rest.n);

		if (n < 0 && errno != EINTR)
			return io_failed("write", e);
		rest = str_drop(rest, n < 0 ? 0 : (size_t)n);
	}
	return 0;
}

int frame_wait(int socket, int timeout_ms, struct err *e)
{
	if (poll(&(struct pollfd){ .fd = socket, .events = POLLIN }, 1, timeout_ms))
		return 0; /* the read reports what is wrong */
	errno = ETIMEDOUT;
	return io_failed("read", e);
}

static int read_exactly(int fd, void *to, size_t size, struct err *e)
{
	ssize_t n = fd_read_full(fd, to, size);

	if (n < 0)
		return io_failed("read", e);
	return (size_t)n < size ? err_set(e, ECONNRESET, "the transfer of a blob ended early") : 0;
}

int frame_read(int fd, struct frame *f, uint32_t seed, size_t expected, struct err *e)
{
	uint32_t sum;
	size_t n;

	assert(expected <= BLOB_BLOCK);
	if (read_exactly(fd, f, FRAME_HEAD + expected, e))
		return -1;
	n = frame_payload(f).n;
	if (n > BLOB_BLOCK || (expected && n != expected))
		return err_set(e, EUCLEAN, "a block has the wrong length");
	if (!expected && read_exactly(fd, f->payload, n, e))
		return -1;
	sum = checksum(f, seed);
	return memcmp(&sum, f->head + 4, 4) ? err_set(e, EUCLEAN, "a block has the wrong checksum")
	                                    : 0;
}

struct blob_request frame_range(struct str id, int64_t size, int64_t from, int64_t to)
{
	int64_t blocks = (to + BLOB_BLOCK - 1) / BLOB_BLOCK, offset = from / BLOB_BLOCK * FRAME_MAX;
	int64_t end = blocks * BLOB_BLOCK < size ? blocks * BLOB_BLOCK : size;

	return (struct blob_request){ id, offset, end + blocks * FRAME_HEAD - offset, false };
}
