#include "tool/account/invitation.h"

#include "codec/crypto/sha256.h"
#include "http/client.h"
#include "model/node/node_address.h"
#include "tool/profile.h"

static void nodes_add(struct arena *a, struct strs *nodes, struct strs managers, int port,
                      bool private_ones)
{
	for (size_t i = 0; i < managers.n && nodes->n < INVITATION_NODES_MAX; i++) {
		struct str rest = str_drop(managers.v[i], strlen("tcp")), node;
		struct url url;

		if (url_parse(a, arena_printf(a, "https%.*s", STR_ARG(rest)), &url, NULL) ||
		    address_is_private(url.host) != private_ones)
			continue;
		node = url_authority(a, url.host, port, 0);
		if (!strs_has(nodes, node))
			strs_add(a, nodes, node);
	}
}

/* The new machine is probably on the same side of the nodes' network as the caller. A name does not
 * tell which that is. */
struct invitation invitation_make(struct arena *a, struct str cloudapi, struct strs managers,
                                  struct str fingerprint)
{
	struct invitation in = { .fingerprint = fingerprint };
	struct url own;

	strs_add(a, &in.nodes, str_drop(cloudapi, strlen("https://")));
	if (managers.n < 2 || url_parse(a, cloudapi, &own, NULL))
		return in;
	if (!address_is_private(own.host))
		nodes_add(a, &in.nodes, managers, own.port, false);
	if (in.nodes.n == 1 && !address_is_public_ipv4(own.host))
		nodes_add(a, &in.nodes, managers, own.port, true);
	return in;
}

struct str invitation_url(struct arena *a, const struct invitation *in)
{
	struct str nodes = strs_join(a, &in->nodes, ',');

	return arena_printf(a, "https://%.*s#%.*s", STR_ARG(nodes), STR_ARG(in->fingerprint));
}

/* openssl passes on only the first certificate, so no other is trusted than the one that was
 * checked. Without --capath, curl would trust the public CAs too, and those issue certificates to
 * whoever gets a lost node's address. */
struct str invitation_download(struct arena *a, const struct invitation *in)
{
	struct strs quoted = { 0 };

	for (size_t i = 0; i < in->nodes.n; i++)
		strs_add(a, &quoted, shell_quote(a, in->nodes.v[i]));
	return arena_printf(
		a,
		"(t=~/.local/bin/triton; for n in %s; do "
		"c=$(curl -fsSkm9 https://$n/ca.pem) && c=$(echo \"$c\" | openssl x509) && "
		"echo \"$c\" | openssl x509 -outform der | sha256sum | grep -q %s && "
		"echo \"$c\" | curl -fsSy30 --cacert /dev/stdin --capath /dev/null --create-dirs "
		"-o \"$t.new\" https://$n/--client/$(uname -s)-$(uname -m) && "
		"chmod +x \"$t.new\" && mv \"$t.new\" \"$t\" && exit; done; "
		"echo \"no node with this fingerprint has triton for $(uname -sm)\" >&2; exit 1)",
		arena_cstr(a, strs_join(a, &quoted, ' ')),
		shell_quote(a, digest_hex(in->fingerprint)).p);
}
