/*
 * c_library.h: functions that PostgreSQL leaves to the C library, if it was built for a newer one than that of this machine.
 *
 * The Makefile includes it in every file, because a missing declaration shows only in such a build.
 */
#ifndef KLUSTER_C_LIBRARY_H
#define KLUSTER_C_LIBRARY_H

#include "postgres.h"

#ifdef __GLIBC__
#if HAVE_DECL_STRLCPY && !__GLIBC_PREREQ(2, 38)
extern size_t strlcpy(char *destination, const char *source, size_t size);
extern size_t strlcat(char *destination, const char *source, size_t size);
#endif
#endif

#endif
