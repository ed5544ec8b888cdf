/* How an operator's machine logs in to the nodes. `triton install` leaves that in two labels, so
 * that the remedy for a lost node can be a whole command. Pure. */
#ifndef MODEL_NODE_SSH_H
#define MODEL_NODE_SSH_H

#include "model/image/image.h"

#define LABEL_SSH     "triton.ssh"     /* USER@HOST */
#define LABEL_SSH_KEY "triton.ssh.key" /* the file that -k has named */
/* `triton install --remove` has drained the node. The label ends with the drain. */
#define LABEL_RETIRING "triton.retiring"

/* Whether a shell and `triton install` take it as one plain argument. */
bool ssh_word_is_plain(struct str word);

/* The node's labels without those, which are no business of other accounts. */
struct pairs node_shown_labels(struct arena *a, const struct node *n);

/* The `triton install` that removes the nodes `names`, which has commas. Of `survivors` it names
 * the managers, and as many workers as may have to be promoted. Empty if no manager among them has
 * the label. */
struct str install_remove_command(struct arena *a, struct str names, const struct nodes *survivors);

#endif
