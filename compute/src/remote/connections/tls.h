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

/*
 * Without an authority, OpenSSL would read all certificates of the system for each connection, which takes 30 ms and verifies nothing. Other
 * extensions may need them, so they are hidden only during a step of the client library. The second function gets the result of the first.
 */
extern char *kluster_hide_system_certificates(void);
extern void kluster_show_system_certificates(char *file);

#endif
