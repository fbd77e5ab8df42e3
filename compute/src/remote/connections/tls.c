/*
 * tls.c: encrypted connections to the shards and the metadata server.
 */
#include "postgres.h"

#include "base/settings.h"
#include "remote/connections/tls.h"
#include "topology/topology.h"

#define SYSTEM_CERTIFICATES "SSL_CERT_FILE"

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
}

char *
kluster_hide_system_certificates(void)
{
	char *file = getenv(SYSTEM_CERTIFICATES);

	file = file == NULL ? NULL : pstrdup(file);
	setenv(SYSTEM_CERTIFICATES, "/dev/null", true);
	return file;
}

void
kluster_show_system_certificates(char *file)
{
	if (file == NULL)
	{
		unsetenv(SYSTEM_CERTIFICATES);
		return;
	}
	setenv(SYSTEM_CERTIFICATES, file, true);
	pfree(file);
}
