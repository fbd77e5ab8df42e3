/** These names have what is syntax somewhere: in SQL of both engines, patterns, lists, URLs, connection strings and paths. */
export const oddDatabase = String.raw`it's "a\b" =%/?`;
export const oddSchema = String.raw`O's "c\d".$&`;
export const oddRole = String.raw`R's "e\f", =$$`;

/** Beginnings of the names of tables, columns, indexes, constraints and triggers. */
export const namePrefixes = ['n', String.raw`\'";--,=>.%s`, "Odd näme-'?\n", '表`$$\\'] as const;
