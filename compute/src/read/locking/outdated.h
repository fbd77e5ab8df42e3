/* outdated.h: finds conflicts with the snapshot in rows that others have locked. */
#ifndef KLUSTER_OUTDATED_H
#define KLUSTER_OUTDATED_H

#include "read/locking/locker.h"

/* Raises a serialization failure if a commit has changed one of the KlusterFoundRows. PostgreSQL waits for no lock of the newer version. */
extern void kluster_refuse_outdated(KlusterRowLocker *locker, const List *rows);

#endif
