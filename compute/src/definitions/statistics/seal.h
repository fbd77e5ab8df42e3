/*
 * seal.h: encrypts statistics for the metadata server.
 *
 * They contain values of rows, and more people can read the metadata than the shards. The key comes from the password of the
 * cluster's account on the shards, so whoever can open them could also read the rows.
 */
#ifndef KLUSTER_SEAL_H
#define KLUSTER_SEAL_H

#include "postgres.h"

#include "lib/stringinfo.h"

/* Compresses and encrypts. */
extern StringInfo kluster_seal(const StringInfoData *plain);

/* NULL if the bytes were changed, or were sealed with another password. */
extern StringInfo kluster_unseal(const StringInfoData *sealed);

/* The same with another secret instead of the password. */
extern StringInfo kluster_seal_with(const StringInfoData *plain, const char *secret, int secret_length);
extern StringInfo kluster_unseal_with(const StringInfoData *sealed, const char *secret, int secret_length);

#endif
