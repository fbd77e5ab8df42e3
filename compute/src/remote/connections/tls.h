/*
 * tls.h: encrypted connections to the shards and the metadata server.
 */
#ifndef KLUSTER_TLS_H
#define KLUSTER_TLS_H

#include "postgres.h"

#include "remote/mysql_client.h"

/*
 * Call it before the connection to `host` is opened. Connections to other machines are encrypted, and their
 * servers must prove their identity if they have certificates.
 */
extern void kluster_protect(MYSQL *mysql, const char *host);

#endif
