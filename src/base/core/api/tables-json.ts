/** GET /api/v1/clusters/:id/tables: how much space and load the tables of a cluster cause on each shard. */
export interface ClusterTablesJson {
  readonly shards: readonly ShardTablesJson[];
  /** The largest first. */
  readonly tables: readonly TableJson[];
  /** False if there are more tables. */
  readonly complete: boolean;
}

/** The sums of all tables of a shard. */
export interface ShardTablesJson {
  readonly shard_id: number;
  readonly shard_name: string;
  readonly tables: number;
  readonly bytes: number;
  readonly accesses: number;
  /** Why the shard could not be read; null if it was. */
  readonly error: string | null;
}

/** A table, or a partition of one, on one shard. A mirrored table is listed for each shard. */
export interface TableJson {
  readonly database: string;
  readonly schema: string;
  readonly name: string;
  readonly shard_id: number;
  /** The partitioned tables above it, as `schema.name`. */
  readonly partition_of: readonly string[];
  readonly bytes: number;
  /** An estimate of the server. */
  readonly rows: number;
  /** Rows read or written since the start of the server. The difference of two answers is the load. */
  readonly accesses: number;
  /** Tables that can only be moved together with it, because of foreign keys. */
  readonly linked: readonly string[];
  /** Why it cannot be moved to another shard; null if it can. */
  readonly immovable: string | null;
}

export interface TableNameJson {
  readonly database: string;
  readonly schema: string;
  readonly name: string;
}

/** GET /api/v1/clusters/:id/table: the definition of one table or partition. */
export interface TableDefinitionJson {
  readonly columns: readonly {
    readonly name: string;
    readonly type: string;
    readonly nullable: boolean;
    /** Its default, or how it is generated, in SQL. */
    readonly default: string | null;
  }[];
  readonly indexes: readonly {
    readonly name: string;
    readonly kind: 'primary' | 'unique' | 'index';
    /** Method, columns and condition, in SQL. */
    readonly definition: string;
    /** Why it does not work, or not fully; null if it does. */
    readonly flaw: string | null;
  }[];
}
