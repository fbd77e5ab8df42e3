/*
 * tls.c: encrypted connections to the shards and the metadata server.
 */
#include "postgres.h"

#include "postmaster/bgworker.h"

#include "base/settings.h"
#include "remote/connections/tls.h"
#include "topology/topology.h"

void
kluster_protect(MYSQL *mysql, const char *host)
{
	const KlusterTopology *topology = kluster_topology();
	my_bool encrypted = !kluster_is_own_machine(topology, host);
	my_bool verified = encrypted && kluster_authority_file[0] != '\0' && kluster_is_certified(topology, host);

	/* Both are always set, because their defaults depend on the version of the client library. */
	mysql_options(mysql, MYSQL_OPT_SSL_ENFORCE, &encrypted);
	mysql_options(mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verified);
	if (verified)
		mysql_options(mysql, MYSQL_OPT_SSL_CA, kluster_authority_file);
	/*
	 * Otherwise OpenSSL would read all certificates of the system, which takes 30 ms and verifies nothing. Writers wait meanwhile for a
	 * worker that applies DDL. Sessions may need these certificates for other connections.
	 */
	else if (encrypted && MyBgworkerEntry != NULL)
		setenv("SSL_CERT_FILE", "/dev/null", true);
}
