#include "boot/efi_plan.h"

#include "boot/conf.h"

#define ORDER "BootOrder: "

/* "Boot0003* triton<tab>HD(3,GPT,UUID,...)/File(...)"; the star means enabled. */
static struct str entry_number(struct str line)
{
	if (!str_starts(line, STR("Boot")) || strspn(line.p + 4, "0123456789ABCDEFabcdef") < 4)
		return STR_NONE;
	return str_make(line.p + 4, 4);
}

static void sort_entry(struct arena *a, struct str line, struct efi_plan *plan, struct strs *ours)
{
	struct str number = arena_str(a, entry_number(line));

	for (size_t i = 0; line.p[8] == '*' && i < plan->missing.n; i++) {
		if (strcasestr(line.p, plan->missing.v[i].p)) {
			plan->missing.v[i] = plan->missing.v[--plan->missing.n];
			strs_add(a, ours, number);
			return;
		}
	}
	strs_add(a, &plan->stale, number);
}

struct efi_plan efi_plan(struct arena *a, const char *listing, struct strs uuids)
{
	struct strs lines = conf_split(a, listing, "\n"), order = { 0 }, all = { 0 }, ours = { 0 },
		    wanted = { 0 };
	struct efi_plan plan = { 0 };

	for (size_t i = 0; i < uuids.n; i++)
		strs_add(a, &plan.missing, uuids.v[i]);
	for (size_t i = 0; i < lines.n && i < EFI_ENTRIES_MAX; i++) {
		struct str line = lines.v[i];

		if (str_starts(line, STR(ORDER)))
			order = conf_split(a, line.p + strlen(ORDER), ",");
		if (!entry_number(line).n)
			continue;
		strs_add(a, &all, entry_number(line));
		if (str_starts(str_drop(line, 9), STR(" " EFI_LABEL "\t")))
			sort_entry(a, line, &plan, &ours);
	}

	bool leading = order.n >= ours.n;

	for (size_t i = 0; i < ours.n; i++) {
		leading = leading && strs_has(&(struct strs){ order.v, ours.n }, ours.v[i]);
		strs_add(a, &wanted, ours.v[i]);
	}
	/* efibootmgr refuses an order with an entry that does not exist. */
	for (size_t i = 0; i < order.n && i < EFI_ENTRIES_MAX; i++)
		if (strs_has(&all, order.v[i]) && !strs_has(&wanted, order.v[i]))
			strs_add(a, &wanted, order.v[i]);
	plan.order = leading ? "" : arena_cstr(a, strs_join(a, &wanted, ','));
	return plan;
}
