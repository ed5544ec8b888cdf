/* The id of a packed blob begins like that of the snapshot that it builds on, which is always the
 * same account's, or a default one of its volume. So the id alone shows that two belong together,
 * even once one is deleted. */
#ifndef MODEL_SNAPSHOT_LINEAGE_H
#define MODEL_SNAPSHOT_LINEAGE_H

#define SNAPSHOT_LINEAGE_DIGITS 10

#endif
