#include "model/volume/drbd_volume.h"

#include "model/keys.h"
#include "model/volume/migration.h"

#include <errno.h>
#include <sys/param.h>

#define PUBLIC_FIELDS                                                                             \
	FIELD(1, drbd_volume, account, "account", 0), FIELD(2, drbd_volume, volume, "volume", 0), \
		FIELD(3, drbd_volume, id, "id", 0), FIELD(4, drbd_volume, slot, "slot", 0),       \
		FIELD(5, drbd_volume, size, "size", 0), FIELD(6, drbd_volume, home, "home", 0),   \
		FIELD(7, drbd_volume, standby, "standby", 0),                                     \
		FIELD(8, drbd_volume, generation, "generation", 0),                               \
		FIELD(9, drbd_volume, in_sync, "in_sync", 0),                                     \
		FIELD(10, drbd_volume, formatted, "formatted", 0),                                \
		FIELD(11, drbd_volume, apart, "apart", 0),                                        \
		FIELD(12, drbd_volume, percent, "percent", 0),                                    \
		FIELD(13, drbd_volume, home_error, "home_error", 0),                              \
		FIELD(14, drbd_volume, standby_error, "standby_error", 0),                        \
		FIELD(15, drbd_volume, stuck, "stuck", 0),                                        \
		FIELD(16, drbd_volume, tried, "tried", 0),                                        \
		FIELD(18, drbd_volume, promoted, "promoted", 0),                                  \
		FIELD(19, drbd_volume, standby_restarted, "standby_restarted", 0)

const struct field drbd_volume_fields[] = {
	PUBLIC_FIELDS,
	FIELD(17, drbd_volume, secret, "secret", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(drbd_volume, unknown),
	FIELD_END,
};

const struct field drbd_volume_public_fields[] = { PUBLIC_FIELDS, FIELD_END };

const struct field drbd_volume_step_fields[] = {
	FIELD(1, drbd_volume_step, volume, "volume", 0),
	FIELD(2, drbd_volume_step, id, "id", 0),
	FIELD(3, drbd_volume_step, generation, "generation", 0),
	FIELD(4, drbd_volume_step, verb, "verb", 0),
	FIELD(5, drbd_volume_step, lease_over, "lease_over", 0),
	FIELD(6, drbd_volume_step, apart, "apart", 0),
	FIELD(7, drbd_volume_step, percent, "percent", 0),
	FIELD(8, drbd_volume_step, error, "error", 0),
	FIELD(9, drbd_volume_step, restarted, "restarted", 0),
	FIELD_END,
};

const struct field drbd_volume_census_fields[] = {
	FIELD(1, drbd_volume_census, volumes, "volumes", 0),
	FIELD(2, drbd_volume_census, degraded, "degraded", 0),
	FIELD_END,
};

struct str drbd_volume_key(struct arena *a, struct str account, struct str volume)
{
	return key_make(a, KEY_DRBD_VOLUME, account, volume);
}

struct drbd_volume_step drbd_volume_step_of(const struct drbd_volume *m, enum drbd_volume_verb verb)
{
	return (struct drbd_volume_step){
		.volume = m->volume, .id = m->id, .generation = m->generation, .verb = verb
	};
}

bool drbd_volume_is_offered(const struct drbd_volume *m)
{
	return m->in_sync && m->promoted == m->generation;
}

struct str drbd_volume_state(struct arena *a, const struct drbd_volume *m)
{
	if (m->in_sync)
		return STR("in sync");
	return m->apart.ns ? STR("alone")
	                   : arena_printf(a, "catching up %lld%%", (long long)m->percent);
}

bool volume_has_two_copies(const struct pairs *options)
{
	return str_is(pairs_value(options, "copies"), "2");
}

void drbd_volume_options_split(struct arena *a, struct pairs *options)
{
	struct pairs out = { 0 };

	for (const struct pair *p = options->v; p < options->v + options->n; p++) {
		struct str rest = p->val, word, key, val;

		if ((!str_is(p->key, "copies") && !str_is(p->key, "size")) ||
		    str_find(rest, ',') < 0 || rest.n > 1024) {
			pairs_add(a, &out, p->key, p->val);
			continue;
		}
		str_next(&rest, ',', &word);
		pairs_add(a, &out, p->key, word);
		while (str_next(&rest, ',', &word)) {
			str_cut(word, '=', &key, &val);
			pairs_add(a, &out, key, val);
		}
	}
	*options = out;
}

int drbd_volume_options_check(const struct pairs *options, int64_t size, struct err *e)
{
	const struct str *copies = pairs_get(options, STR("copies"));

	for (const struct pair *p = options->v; p < options->v + options->n; p++)
		if (pairs_get(options, p->key) != &p->val)
			return err_set(e, EINVAL, "the option %.*s is given twice",
			               STR_ARG(str_head(p->key, 40)));
	if (!copies || str_is(*copies, "1"))
		return 0;
	if (!volume_has_two_copies(options))
		return err_set(e, EINVAL, "invalid option copies=%.*s: a volume has 1 or 2 copies",
		               STR_ARG(str_head(*copies, 40)));
	if (pairs_get(options, STR("type")))
		return err_set(e, EINVAL, "copies=2 is for volumes without a type");
	if (pairs_get(options, STR("failover")))
		return err_set(e, EINVAL,
		               "a volume with copies=2 fails over without losing writes; leave out "
		               "failover=snapshot");
	if (size < DRBD_VOLUME_SIZE_MIN)
		return err_set(e, EINVAL,
		               "copies=2 needs a size of at least 16m, as in -o copies=2,size=20g");
	return 0;
}

int64_t volume_booked_bytes(const struct volume *v)
{
	if (volume_has_two_copies(&v->options))
		return MIN(v->size, INT64_MAX / 2) * 2;
	return str_is(v->hold, HOLD_RESTORE) ? v->arriving : 0;
}
