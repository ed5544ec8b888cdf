/* `ssh -A root@NODE setup`, for laptops that cannot run this program. The files come as a script
 * and not as an archive, because Windows PowerShell corrupts binary data in a pipe. */
#include "tool/ssh.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "tool/profile.h"

#include <errno.h>

#define CERTIFICATE_DAYS 3650

struct script {
	enum shell shell;
	const char *usage, *env_file, *set_path, *begin, *end;
};

/* Each is one compound statement, so that a truncated script does nothing. */
static const struct script sh = {
	.shell = SHELL_SH,
	.usage = "eval \"$(ssh -A root@NODE setup)\"",
	.env_file = "env.sh",
	.set_path = "export DOCKER_CERT_PATH=",
	.begin = "(\numask 077\n",
	.end = ") && ",
};
static const struct script powershell = {
	.shell = SHELL_POWERSHELL,
	.usage = "ssh -A root@NODE setup powershell | Out-String | iex",
	.env_file = "env.ps1",
	.set_path = "$env:DOCKER_CERT_PATH = ",
	.begin = "& {\n$ErrorActionPreference = 'Stop'\n",
	.end = "}\n",
};

static void print_file(const struct script *s, const char *dir, const char *name, struct str text)
{
	if (str_ends(text, STR("\n")))
		text.n--;
	if (s == &sh)
		printf("cat >\"%s/%s\" <<'END' || exit\n%.*s\nEND\n", dir, name, STR_ARG(text));
	else
		printf("Set-Content -Encoding ascii -LiteralPath \"%s/%s\" -Value @'\n%.*s\n'@\n",
		       dir, name, STR_ARG(text));
}

static void print_script(struct arena *a, const struct script *s, const struct profile *p,
                         const struct str pem[3])
{
	const char *dir = arena_printf(a, "$HOME/.triton/docker/%.*s", STR_ARG(p->account)).p;
	auto_buf env = BUF_INIT(64 << 10);

	buf_printf(&env, "%s\"%s\"\n", s->set_path, dir);
	profile_env(p, s->shell, false, &env);
	fputs(s->begin, stdout);
	if (s == &sh)
		printf("mkdir -p \"%s\" || exit\n", dir);
	else
		printf("$null = New-Item -Force -ItemType Directory \"%s\"\n", dir);
	print_file(s, dir, "key.pem", pem[0]);
	print_file(s, dir, "cert.pem", pem[1]);
	print_file(s, dir, "ca.pem", pem[2]);
	print_file(s, dir, s->env_file, buf_as_str(&env));
	printf("echo 'Set up account %.*s. In a new shell, run: . \"%s/%s\"'\n",
	       STR_ARG(p->account), dir, s->env_file);
	if (s == &sh)
		printf("%s. \"%s/%s\"\n", s->end, dir, s->env_file);
	else /* the default execution policy of Windows runs no script file */
		printf("%.*s%s", STR_ARG(buf_as_str(&env)), s->end);
	printf("# If you see this, nothing was installed. Run: %s\n", s->usage);
}

/* Sets agent->key, and *account if it is empty. */
static int choose_key(struct arena *a, const struct access *access, struct str *account,
                      struct agent *agent, struct err *e)
{
	struct agent_keys held;

	if (agent->fd < 0)
		return err_set(e, ENOENT,
		               "your SSH agent must sign the certificate: run `ssh-add`, then ssh "
		               "with -A");
	if (agent_list(a, agent, &held, e))
		return -1;
	for (size_t i = 0; i < held.n; i++) {
		struct str sha256 = pubkey_sha256(a, &held.v[i].key);

		for (size_t j = 0; j < access->keys.n; j++) {
			const struct access_key *k = &access->keys.v[j];

			if (str_eq(k->sha256, sha256) &&
			    (!account->n || str_eq(k->account, *account))) {
				agent->key = held.v[i].key;
				*account = k->account;
				return 0;
			}
		}
	}
	return err_set(e, ENOENT, "your SSH agent holds no key of your account; run `ssh-add KEY`");
}

int ssh_setup(const struct access *access, struct str account, struct agent *agent,
              struct strs args, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_privkey fresh = { 0 };
	struct buf key = BUF_INIT(8192);
	struct profile p = { .account = account,
		             .docker_host =
		                     arena_printf(&a, "tcp://%.*s", STR_ARG(access->docker)) };
	bool windows = args.n && str_eq_nocase(args.v[0], STR("powershell"));
	struct signer signer;
	struct str der;
	int rc;

	if (args.n > 1 || (args.n && !windows && !str_is(args.v[0], "sh")))
		return err_set(e, EINVAL, "usage: ssh -A root@NODE setup [sh|powershell]");
	if (!access->docker.n)
		return err_set(e, ENOENT, "this node has no Docker API; use another node");
	if (choose_key(&a, access, &p.account, agent, e))
		return -1;
	signer = agent_signer(agent);
	privkey_generate_p256(&a, &fresh);
	if (x509_make_client(&a, p.account, &fresh.pub, &signer, clock_wall_ns() / NS_PER_SECOND,
	                     CERTIFICATE_DAYS, &der, e))
		return -1;
	rc = privkey_ec_pem(&fresh, &key, e);
	if (rc == 0) {
		const struct str pem[] = { buf_as_str(&key), pem_encode(&a, "CERTIFICATE", der),
			                   access->ca_pem };

		print_script(&a, windows ? &powershell : &sh, &p, pem);
	}
	buf_wipe(&key);
	return rc;
}
