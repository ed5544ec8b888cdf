/* CloudAPI's VLANs, which only group an account's networks, and reserved addresses. Plain data. */
#ifndef MODEL_FABRIC_H
#define MODEL_FABRIC_H

#include "model/image/image.h"

#define KEY_VLAN         "vlan" /* /<account>/<id, 4 digits> */
#define VLAN_DEFAULT     2      /* exists without a record; has the networks of the Docker API */
#define VLAN_ID_MAX      4095
#define RESERVATIONS_MAX 1024 /* of a network */

struct fabric_vlan {
	int64_t id;
	struct str name, description, unknown;
};

struct vlan_put {
	struct fabric_vlan vlan;
	bool create;
};

struct reservation {
	struct str network, ip;
	bool reserved;
};

extern const struct field fabric_vlan_fields[], vlan_put_fields[], reservation_fields[];

struct str vlan_key(struct arena *a, struct str account, int64_t id);
int64_t network_vlan(const struct network *n);

#endif
