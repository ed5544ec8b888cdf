/* The portal's files, which packaging/portal has compressed into one pack. */
#include "web/portal.h"

#include "codec/hex.h"

#include <errno.h>
#include <zlib.h>

#define GZIP_TRAILER 8 /* CRC-32 and size of the content (RFC 1952) */
#define ASSET_MAX    (1 << 20)

static const unsigned char portal_pack[] = {
#embed "portal.pack"
};

static struct str asset_find(struct str wanted)
{
	struct str rest = str_make((const char *)portal_pack, sizeof portal_pack);
	struct str name, digits;
	int64_t size;

	while (str_cut(rest, ' ', &name, &rest) && str_cut(rest, '\n', &digits, &rest) &&
	       str_to_i64(digits, &size)) {
		if (str_eq(name, wanted))
			return str_head(rest, (size_t)size);
		rest = str_drop(rest, (size_t)size);
	}
	return STR_NONE;
}

static const char *type_of(struct str name)
{
	if (str_ends(name, STR(".js")))
		return "text/javascript; charset=utf-8";
	if (str_ends(name, STR(".css")))
		return "text/css; charset=utf-8";
	return str_ends(name, STR(".svg")) ? "image/svg+xml" : "text/html; charset=utf-8";
}

static int gunzip(struct req *r, struct str *content, struct err *e)
{
	char *plain = buf_reserve(reply_buf(r, ASSET_MAX), ASSET_MAX);
	z_stream z = {
		.next_in = (Bytef *)content->p,
		.avail_in = (uInt)content->n,
		.next_out = (Bytef *)plain,
		.avail_out = ASSET_MAX,
	};
	bool whole =
		inflateInit2(&z, 16 + MAX_WBITS) == Z_OK && inflate(&z, Z_FINISH) == Z_STREAM_END;

	*content = str_make(plain, z.total_out);
	inflateEnd(&z);
	return whole ? 0 : err_set(e, EIO, "cannot decompress a file of the portal");
}

int portal_asset(struct req *r, struct err *e)
{
	struct str name = req_var(r, "file").n ? req_var(r, "file") : STR("index.html");
	struct str content = asset_find(name), etag;
	char trailer[2 * GZIP_TRAILER + 1] = "";

	if (!content.n)
		return err_set(e, ENOENT, "page not found");
	hex_write(trailer, content.p + content.n - GZIP_TRAILER, GZIP_TRAILER);
	etag = arena_printf(&r->arena, "W/\"%s\"", trailer);
	reply_header(r, "ETag", etag);
	reply_header(r, "Cache-Control", STR("no-cache"));
	reply_header(r, "Vary", STR("Accept-Encoding"));
	if (str_eq(req_header(r, "If-None-Match"), etag))
		return reply_empty(r, 304, e);
	if (http_header_has(&r->head, "Accept-Encoding", "gzip"))
		reply_header(r, "Content-Encoding", STR("gzip"));
	else if (gunzip(r, &content, e))
		return -1;
	return reply_text(r, 200, type_of(name), content, e);
}
