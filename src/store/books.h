/* What accounts with limits hold (sched/limits.h), as the transactions of this process see it. The books are in memory only: counted from an account's
 * records when they are first asked for, then kept up with each write, and forgotten when the state changes in any other way. Single-threaded. */
#ifndef STORE_BOOKS_H
#define STORE_BOOKS_H

#include "model/account/account.h"
#include "store/txn.h"

#define BOOKS_STEP (1u << 20)                         /* bytes of records that one call counts: 10 ms of the worst kind */

/* Errors: EINPROGRESS (not all is counted yet: ask again, in this transaction or a later one), EBADMSG, EIO. */
int books_read(struct txn *t, struct str account, struct limits *out, struct err *e);

/* For txn.c and who else changes the database. `was`, `is`: STR_NONE when absent. */
bool books_cover(const struct db *db, struct str key);
void books_change(struct db *db, struct str key, struct str was, struct str is);
void books_forget(struct db *db);

#endif
