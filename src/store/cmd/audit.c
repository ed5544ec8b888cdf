/* The setting audit-syslog. */
#include "store/cmd.h"

#include "model/audit_syslog.h"

COMMAND(cmd_audit_syslog)
{
	struct str url = ((const struct by_name *)in)->name;
	struct cluster dc = { 0 };
	struct log_dest checked;

	if (operators_only(c, e) || (url.n && audit_syslog_parse(url, &checked, e)) ||
	    cluster_load(c, &dc, e))
		return -1;
	if (str_eq(url, dc.audit_syslog.url))
		return 0;
	/* A new server gets what the old one has missed. */
	if (!dc.audit_syslog.url.n)
		dc.audit_syslog.since.ns = c->now_ns;
	dc.audit_syslog.changed.ns = c->now_ns;
	dc.audit_syslog.url = url;
	return cluster_save(c, &dc, e);
}
