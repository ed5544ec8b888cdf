/* `triton metrics setup`: a certificate and a configuration for Prometheus. */
#include "base/fd.h"
#include "codec/crypto/x509.h"
#include "codec/json_format.h"
#include "os/path.h"
#include "tool/admin.h"
#include "tool/commands.h"
#include "tool/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

static const char alert_rules[] = {
#embed "packaging/prometheus/alerts.yml" suffix(, 0)
};
static const char dashboard[] = {
#embed "packaging/prometheus/grafana-dashboard.json" suffix(, 0)
};

const char metrics_usage[] =
	"usage: triton metrics setup [-k KEY] [URL] [FLAGS]\n"
	"\n"
	"Writes a directory for Prometheus: a client certificate that can only read metrics,\n"
	"prometheus.yml, alert rules and a Grafana dashboard. An operator also gets the nodes.\n"
	"KEY and URL are those of `triton setup`; after that command, URL may be left out.\n"
	"Running it again renews the certificate and keeps configuration files that exist.\n"
	"\n";

const struct option metrics_options[] = {
	OPTION_VALUE(setup_flags, key, "key", 'k', "KEY",
	             "private key file, .pub file or fingerprint (default: ~/.ssh/id_*)"),
	OPTION_VALUE(setup_flags, account, "account", 'a', "LOGIN",
	             "the account (default: TRITON_ACCOUNT, SDC_ACCOUNT, or the key's)"),
	OPTION_VALUE(setup_flags, dir, "dir", 'd', "DIR",
	             "where to write (default: triton-metrics)"),
	OPTION_VALUE(setup_flags, days, "days", 't', "DAYS",
	             "how long the certificate is valid (default: 3650)"),
	OPTION_SWITCH(setup_flags, yes, "yes", 'y',
	              "trust the data center's authority without asking"),
	OPTION_SWITCH(setup_flags, json, "json", 0, "print what was written as JSON"),
	OPTION_END,
};

#define TLS_CONFIG "tls_config: { ca_file: ca.pem, cert_file: cert.pem, key_file: key.pem }\n"

struct scrape_target {
	struct str account, host; /* both are safe between YAML's double quotes */
	int port;
	bool operator_;
};

static void write_container_job(struct buf *b, const struct scrape_target *t)
{
	buf_printf(
		b,
		"  - job_name: triton-containers\n"
		"    scheme: https\n"
		"    " TLS_CONFIG "    triton_sd_configs:\n"
		"      - account: \"%.*s\"\n"
		"        endpoint: \"%.*s\"\n"
		"        port: %d\n"
		"        dns_suffix: unused.invalid\n"
		"        refresh_interval: 15s\n"
		"        " TLS_CONFIG "    relabel_configs:\n"
		"      - { source_labels: [__meta_triton_machine_id], target_label: __param_id }\n"
		"      - { source_labels: [__meta_triton_machine_alias], target_label: instance }\n"
		"      - { replacement: \"%.*s:%d\", target_label: __address__ }\n",
		STR_ARG(t->account), STR_ARG(t->host), t->port, STR_ARG(t->host), t->port);
}

static void write_service_job(struct buf *b, const struct scrape_target *t)
{
	buf_printf(b,
	           "  - job_name: triton-services\n"
	           "    scheme: https\n"
	           "    metrics_path: /metrics/services\n"
	           "    " TLS_CONFIG "    static_configs: [{ targets: [\"%.*s:%d\"] }]\n",
	           STR_ARG(t->host), t->port);
}

static void write_node_job(struct buf *b, const struct scrape_target *t)
{
	buf_printf(b,
	           "  - job_name: triton-nodes\n"
	           "    scheme: https\n"
	           "    " TLS_CONFIG "    http_sd_configs:\n"
	           "      - url: \"https://%.*s:%d/v1/gz/targets\"\n"
	           "        " TLS_CONFIG,
	           STR_ARG(t->host), t->port);
}

struct services {
	struct str cmon;
};
static const struct field services_fields[] = { FIELD(0, services, cmon, "cmon", 0), FIELD_END };

static const struct field operator_fields[] = { FIELD(0, scrape_target, operator_, "operator", 0),
	                                        FIELD_END };

static int find_target(struct setup *s, struct scrape_target *t, struct err *e)
{
	struct arena *a = &s->arena;
	struct services services = { 0 };
	struct url url;

	if (cloudapi_get(&s->api, arena_printf(a, "/%.*s/services", STR_ARG(s->profile.account)),
	                 services_fields, &services, e))
		return -1;
	if (!services.cmon.n)
		return err_set(e, ENOENT,
		               "%.*s serves no metrics; its operator can give `triton serve` a "
		               "free port with --metrics",
		               STR_ARG(s->api.base));
	if (url_parse(a, services.cmon, &url, e))
		return -1;
	*t = (struct scrape_target){ s->profile.account, url.host, url.port, false };
	if (cloudapi_get(&s->api, STR("/my"), operator_fields, t, e) && e->code != EACCES)
		return -1; /* EACCES: a user */
	if (str_find(url.host, ':') >= 0)
		t->host = arena_printf(a, "[%.*s]", STR_ARG(url.host));
	return 0;
}

static int write_unless_present(struct arena *a, int dir, const char *name, struct str text,
                                struct strs *kept, struct err *e)
{
	if (faccessat(dir, name, F_OK, 0))
		return path_write(dir, name, text, 0644, true, e);
	strs_add(a, kept, str_of(name));
	return 0;
}

static void report(struct setup *s, const struct scrape_target *t, struct strs kept)
{
	const char *dir = s->flags.dir;

	if (s->flags.json) {
		admin_puts(json_format(&s->arena,
		                       "{'dir':'%s','account':'%.*s','operator':%s,"
		                       "'config':'%s/prometheus.yml','kept':%s}",
		                       dir, STR_ARG(t->account), JSON_BOOL_ARG(t->operator_), dir,
		                       json_strings(&s->arena, kept).p));
		return;
	}
	for (size_t i = 0; i < kept.n; i++)
		printf("Kept %.*s; remove it to get a new one.\n", STR_ARG(kept.v[i]));
	printf("Wrote %s for account %.*s. Next:\n\n"
	       "    prometheus --config.file=%s/prometheus.yml\n",
	       dir, STR_ARG(t->account), dir);
}

static int write_files(struct setup *s, const struct scrape_target *t, struct err *e)
{
	struct arena *a = &s->arena;
	struct strs kept = { 0 }; /* files that were there already */
	auto_buf config = BUF_INIT(16 << 10);
	auto_fd dir = -1;

	buf_puts(&config,
	         "global: { scrape_interval: 15s, evaluation_interval: 15s }\nscrape_configs:\n");
	write_container_job(&config, t);
	write_service_job(&config, t);
	if (t->operator_)
		write_node_job(&config, t);
	buf_puts(&config, "rule_files: [alerts.yml]\n");
	if (mkdir(s->flags.dir, 0755) && errno != EEXIST)
		return err_sys(e, "create %s", s->flags.dir);
	dir = open(s->flags.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return err_sys(e, "open %s", s->flags.dir);
	if (!faccessat(dir, "key.pem", F_OK, 0) &&
	    faccessat(dir, "grafana-dashboard.json", F_OK, 0))
		return err_set(e, EEXIST,
		               "%s/key.pem may belong to something else; choose another --dir",
		               s->flags.dir);
	if (write_unless_present(a, dir, "grafana-dashboard.json", str_of(dashboard), &kept, e) ||
	    write_unless_present(a, dir, "prometheus.yml", buf_as_str(&config), &kept, e) ||
	    write_unless_present(a, dir, "alerts.yml", str_of(alert_rules), &kept, e) ||
	    path_write(dir, "ca.pem", s->api.ca_pem, 0644, true, e) ||
	    path_write(dir, "cert.pem", s->cert_pem, 0644, true, e) ||
	    path_write(dir, "key.pem", s->key_pem, 0600, true, e))
		return err_wrap(e, "%s", s->flags.dir);
	report(s, t, kept);
	return 0;
}

int tool_metrics(int argc, char **argv)
{
	struct setup s = SETUP_INIT;
	struct scrape_target target = { 0 };
	struct err e = { 0 };
	int words = options_parse(metrics_options, "metrics", argc, argv, &s.flags, &e), status;

	s.flags.quiet = true;
	if (!s.flags.dir)
		s.flags.dir = "triton-metrics";
	if (words == 0 || words > 2 || (words > 0 && strcmp(argv[1], "setup")))
		words = err_set(&e, EINVAL,
		                "expected `setup [URL]`; `triton help metrics` explains");
	if (words < 0)
		status = 2;
	else
		status = setup_sign_in(&s, words - 1, argv + 1, &e) ||
		         find_target(&s, &target, &e) || setup_certificate(&s, EKU_METRICS, &e) ||
		         write_files(&s, &target, &e);
	if (status)
		fprintf(stderr, "triton metrics: %s\n", e.msg);
	setup_release(&s);
	return status;
}
