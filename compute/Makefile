# Builds the PostgreSQL extension `kluster` with PGXS and MariaDB Connector/C.
#   make PG_CONFIG=/usr/lib/postgresql/15/bin/pg_config
#   make install DESTDIR=<a directory>     (see README.md)

MODULE_big = kluster
EXTENSION = kluster
DATA = $(wildcard kluster--*.sql)
OBJS = $(patsubst %.c,%.o,$(sort $(wildcard src/*.c src/*/*.c src/*/*/*.c)))

PG_CONFIG ?= pg_config
MARIADB_CONFIG ?= mariadb_config

# What the library expects of the objects in the databases (src/base/update.c).
CONTROL_VERSION = $(shell sed -n "s/^default_version = '\(.*\)'/\1/p" kluster.control)

PG_CPPFLAGS = -Isrc -include base/c_library.h -DKLUSTER_VERSION='"$(CONTROL_VERSION)"' $(shell $(MARIADB_CONFIG) --cflags)
PG_CFLAGS = -Wall -Wextra -Werror -Wno-unused-parameter -Wno-sign-compare -Wno-missing-field-initializers
# Calls between our own files need no table of the dynamic linker.
SHLIB_LINK = -Wl,-Bsymbolic-functions $(shell $(MARIADB_CONFIG) --libs) -lcrypto

# SANITIZE=1: with the checks of AddressSanitizer and UndefinedBehaviorSanitizer, for a server that is started with
# libasan and sanitize/first.c preloaded (`npm run sanitize`).
ifdef SANITIZE
SANITIZERS = -fsanitize=address,undefined
PG_CFLAGS += $(SANITIZERS) -O1 -fno-omit-frame-pointer
SHLIB_LINK += $(SANITIZERS)
endif

# Link-time bitcode needs clang, which nobody needs otherwise.
override with_llvm = no

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

# C23. Setup also builds with the gcc 12 of Debian 12, which has only a part of it, under the name of the draft.
C_STANDARD := $(shell $(CC) -std=gnu23 -E -x c /dev/null >/dev/null 2>&1 && echo gnu23 || echo gnu2x)
override CFLAGS += -std=$(C_STANDARD)

# Every object is rebuilt when any header or the version changes: there are few of them.
$(OBJS): $(wildcard src/*.h src/*/*.h src/*/*/*.h) kluster.control

# Symbols of PostgreSQL are missing until a server loads the library. One of our own would never be found.
all: check-symbols
.PHONY: check-symbols
check-symbols: all-shared-lib
	@! nm -D --undefined-only $(shlib) | grep ' kluster_'

ifdef SANITIZE
install: install-first
.PHONY: install-first
install-first: sanitize/first.c
	$(CC) -shared -fPIC -Wl,-z,initfirst -o '$(DESTDIR)$(pkglibdir)/kluster_sanitize_first.so' $<
endif
