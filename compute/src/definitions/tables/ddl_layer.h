/*
 * ddl_layer.h: decides which columns get a layer (table/layer.h), and which must lose theirs.
 */
#ifndef KLUSTER_DDL_LAYER_H
#define KLUSTER_DDL_LAYER_H

#include "postgres.h"

#include "table/table_shape.h"

/* Can a layer, a new one or the present one, take the change of this column of `after`? Its values must stay as they are. */
extern bool kluster_fits_layer(const KlusterTableShape *after, const KlusterColumnShape *from,
							   const KlusterColumnShape *to);

/* Has `before` a layer that `after` cannot keep? */
extern bool kluster_outgrows_layers(const KlusterTableShape *before, const KlusterTableShape *after);

/* Gives layers to the columns for which the shard would copy a large table: in `after`, and on all compute nodes. */
extern void kluster_add_layers(const KlusterTableShape *before, KlusterTableShape *after);

/* Tells all compute nodes that the table has been rewritten without the layers of its former shape. */
extern void kluster_remove_layers(const KlusterTableShape *before);

#endif
