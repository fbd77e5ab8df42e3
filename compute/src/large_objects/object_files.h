/*
 * object_files.h: lo_import() and lo_export(), which use files of the compute node.
 */
#ifndef KLUSTER_OBJECT_FILES_H
#define KLUSTER_OBJECT_FILES_H

#include "postgres.h"

#include "fmgr.h"

extern Datum kluster_import_object(PG_FUNCTION_ARGS);
extern Datum kluster_export_object(PG_FUNCTION_ARGS);

#endif
