#include "object/s3_retry.h"

#include "base/backoff.h"
#include "base/clock.h"

#include <sys/param.h>

#define PAUSE_FIRST_MS 250
#define PAUSE_MAX_MS   8000

static bool is_transient(struct str code)
{
	static const char *const codes[] = { "RequestTimeout",   "SlowDown",       "Throttling",
		                             "OperationAborted", "IncompleteBody", "BadDigest" };

	for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
		if (str_starts(code, str_of(codes[i])))
			return true;
	return false;
}

enum s3_outcome s3_outcome_of(int status, struct str code)
{
	if (status == 200 || status == 204 || status == 206)
		return S3_DONE;
	/* A reverse proxy without its backend responds 404, and so does a store without the bucket.
	 */
	if (status == 404)
		return str_is(code, "NoSuchKey") ? S3_MISSING : S3_DOWN;
	if (status == 408 || status == 429 || (status >= 500 && status != 501) ||
	    is_transient(code))
		return S3_BUSY;
	return S3_REFUSED;
}

int s3_retry_after(struct str header, int64_t wall_ns)
{
	int64_t seconds, ns;

	if (clock_parse_http_date(header, &ns))
		seconds = ns / NS_PER_SECOND - wall_ns / NS_PER_SECOND;
	else if (!str_to_i64(header, &seconds))
		return 0;
	return (int)MIN(MAX(seconds, 0), 86400) * 1000;
}

int s3_retry_pause(struct s3_retry *r, enum s3_outcome outcome, int retry_after_ms, int64_t now_ms,
                   uint64_t random)
{
	int patience = outcome == S3_BUSY ? r->patience.busy_ms : r->patience.down_ms;
	int64_t left = r->start_ms + patience - now_ms;
	int most = (int)backoff(PAUSE_FIRST_MS, r->failures, PAUSE_MAX_MS);
	int pause = most / 2 + (int)(random % (uint64_t)(most / 2 + 1));

	if ((outcome != S3_BUSY && outcome != S3_DOWN) || left <= 0 || retry_after_ms > left)
		return -1;
	/* The first failure is mostly an idle connection that was closed. */
	if (!r->failures++ && outcome == S3_DOWN)
		pause = 0;
	return (int)MIN(MAX(pause, retry_after_ms), left);
}

int s3_retry_silence(const struct s3_retry *r, int first_ms)
{
	return (int)backoff(first_ms, r->failures, S3_SILENCE_MS);
}
