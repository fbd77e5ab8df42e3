/** In ms, for requests that only read. */
export const quickMs = 5_000;
/** In ms, for the sizes of all files of a server, which can have very many tables. */
export const diskUseMs = 10_000;
/** In ms, for opening the metrics port and reading the metrics of an engine that may hang. */
export const exporterMs = 15_000;
/** In ms, for the start or stop of an engine, including crash recovery or flushing a large buffer pool. */
export const engineMs = 180_000;

/** In ms; each server gets five seconds, and all at the same time. */
export const certificateMs = 15_000;

/** In ms, for reading a few MB from a busy disk. */
export const fileMs = 60_000;

/** In ms, for reading all binary logs of a storage node. */
export const logReadingMs = 3_600_000;
