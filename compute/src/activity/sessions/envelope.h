/*
 * envelope.h: encrypts an answer for the process that has asked.
 *
 * Answers have the texts of statements, and pass through the metadata server and its binary log. Each side makes an X25519 key that
 * never leaves its memory. So nobody can open an answer later, not even with the passwords of the cluster.
 */
#ifndef KLUSTER_ENVELOPE_H
#define KLUSTER_ENVELOPE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#define KLUSTER_KEY_BYTES 32

typedef struct KlusterKeyPair
{
	unsigned char secret[KLUSTER_KEY_BYTES];
	unsigned char shown[KLUSTER_KEY_BYTES];
} KlusterKeyPair;

extern KlusterKeyPair kluster_new_key_pair(void);

/* `addressee`: the public half of its pair. */
extern StringInfo kluster_close_envelope(const StringInfoData *plain, const unsigned char *addressee);

/* NULL if it is damaged, or for another pair. */
extern StringInfo kluster_open_envelope(const StringInfoData *envelope, const KlusterKeyPair *own);

#endif
