/* Routes as holdings. A route is an account's name and path, and is held while a backend has it
 * (model/door/door.h). Like the other books (store/books.h), this one is in memory only: it is
 * counted from the backends when first needed, and then follows each write. Single-threaded. */
#ifndef STORE_GATE_ROUTE_BOOK_H
#define STORE_GATE_ROUTE_BOOK_H

#include "store/txn.h"

/* EPERM if the writes since `mark` take more routes or backends, and more than the door gives to
 * an account or to all; or if they create a container which could not start for that reason. */
int routes_check_limits(struct txn *t, struct txn_mark mark, struct err *e);

/* For books.c. `was` and `is` are STR_NONE when the record is absent. */
bool route_book_covers(const struct db *db, struct str key);
void route_book_change(struct db *db, struct str was, struct str is);
void route_book_forget(struct db *db);

#endif
