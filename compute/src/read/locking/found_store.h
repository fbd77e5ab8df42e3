/* found_store.h: keeps what is needed to lock the rows of a scan later, on disk if there are many. */
#ifndef KLUSTER_FOUND_STORE_H
#define KLUSTER_FOUND_STORE_H

#include "postgres.h"

#include "utils/resowner.h"

#include "read/locking/locker.h"

typedef struct KlusterFoundStore KlusterFoundStore;

/* `owner`: of its temporary file. */
extern KlusterFoundStore *kluster_begin_found_store(ResourceOwner owner);

/* Returns the place of the row, which is never 0. */
extern uint64 kluster_store_found(KlusterFoundStore *store, const KlusterFoundRow *row);

/* In the current memory context. */
extern KlusterFoundRow *kluster_load_found(KlusterFoundStore *store, uint64 place);

extern void kluster_end_found_store(KlusterFoundStore *store);

#endif
