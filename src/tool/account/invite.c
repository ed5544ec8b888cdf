#include "tool/account/invite.h"

#include "tool/account/invitation.h"
#include "tool/managers.h"
#include "tool/profile.h"
#include "tool/table.h"

/* A guess, quoted for the shell. ssh-keygen puts its default files, id_TYPE, into ~/.ssh. */
static struct str private_key_of(struct arena *a, struct str public_path)
{
	const struct str suffix = STR(".pub");
	struct str name = str_drop(public_path, (size_t)(str_rfind(public_path, '/') + 1));
	bool in_ssh = str_starts(name, STR("id_")) ||
	              str_ends(str_head(public_path, public_path.n - name.n), STR(".ssh/"));

	if (!str_ends(name, suffix))
		return STR("PRIVATE_KEY");
	return arena_printf(a, "%s%s", in_ssh ? "~/.ssh/" : "",
	                    shell_quote(a, str_head(name, name.n - suffix.n)).p);
}

static const char *download_text(struct arena *a, const struct invitation *in, struct str platform)
{
	if (!platform.n)
		return "";
	return arena_printf(a, "On %s, this line installs ~/.local/bin/triton:\n  %s\n",
	                    arena_cstr(a, table_clean(a, platform)), invitation_download(a, in).p)
	        .p;
}

const char *invite_lines(struct arena *a, struct invitee who, struct strs managers, struct str key)
{
	const struct invitation in = invitation_make(a, who.cloudapi, managers, who.ca_fingerprint);

	if (who.code.n)
		return arena_printf(
			       a,
			       "%sTo create your account, run this with your private SSH key and "
			       "the login that you want:\n"
			       "  triton setup -k ~/.ssh/id_ed25519 -a LOGIN --invite %.*s %.*s\n"
			       "  eval \"$(triton env)\"\n",
			       download_text(a, &in, who.client), STR_ARG(table_clean(a, who.code)),
			       STR_ARG(shell_quote(a, invitation_url(a, &in))))
		        .p;
	return arena_printf(a,
	                    "%sTo connect, run this with the path of the private key:\n"
	                    "  triton setup -k %.*s -a %.*s %.*s\n"
	                    "  eval \"$(triton env)\"\n",
	                    download_text(a, &in, who.client), STR_ARG(private_key_of(a, key)),
	                    STR_ARG(who.account), STR_ARG(shell_quote(a, invitation_url(a, &in))))
	        .p;
}

/* The address by which the caller reaches the data center is likelier to work than the node's. */
const char *invite_text(struct admin *c, struct invitee who)
{
	struct profile own = { 0 };
	struct err none;

	if (c->as && profile_load(&c->arena, c->as, &own, &none) == 0)
		who.cloudapi = own.cloudapi;
	managers_fetch(&c->http, &c->arena, &own.managers);
	return invite_lines(&c->arena, who, own.managers, str_of(c->key));
}
