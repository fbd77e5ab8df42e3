import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { numberOf, type SqlSession } from '../../../../../base/engines/sql.ts';

// A publication FOR ALL TABLES has every logged table, and its subscribers stop at one that they lack. So these tables are
// unlogged. A crash or a failover empties them, so triggers save their rows in large objects, which are logged but never
// published. Earlier versions made logged tables, which have no such copies and need none.

/** Also the channel on which the writer listens, and the application name of its session. */
export const backName = (name: string): string => `${name}_back`;
export const schemaOf = (name: string): string => quoteIdentifier(backName(name));

/** The oids of the large objects: for what each round changes, and for the rest. */
interface Copies {
  readonly round: string;
  readonly setup: string;
}

/** A copy is one value in memory. Beyond this size it only says that the tables of the keys must be read again. */
const mostCarriedBytes = 16 * 1024 * 1024;
/** INV_WRITE */
const forWriting = 0x2_00_00;

const save = (oid: string, json: string): string =>
  `PERFORM lo_truncate(file, lowrite(file, convert_to((${json})::text, 'UTF8'))) FROM lo_open(${oid}, ${String(forWriting)}) AS file`;
const saved = (oid: string): string => `convert_from(lo_get(${oid}), 'UTF8')::jsonb`;

/** vacuumlo keeps the large objects that a column names. */
const tables = (schema: string, { round, setup }: Copies): string => `
  CREATE SCHEMA ${schema}
    CREATE SEQUENCE asked MINVALUE 0
    CREATE UNLOGGED TABLE state (
      only_row boolean PRIMARY KEY DEFAULT true, turn bigint NOT NULL DEFAULT 0, has_ended boolean NOT NULL DEFAULT false,
      answered bigint NOT NULL DEFAULT 0, position jsonb, layouts jsonb, scope jsonb,
      round_copy oid DEFAULT ${round}, setup_copy oid DEFAULT ${setup})
    CREATE UNLOGGED TABLE carried (tab oid, part integer, id text, key text[], old text[], bytes bigint, PRIMARY KEY (tab, part, id))
    CREATE UNLOGGED TABLE undo (number serial PRIMARY KEY, tab oid NOT NULL, statement text NOT NULL)`;

/** Each transaction that changes `carried` updates `state` afterwards. */
const saveRound = (schema: string, { round }: Copies): string => `
  DECLARE keys json; place jsonb := NEW.position;
  BEGIN
    IF (SELECT sum(octet_length(carried::text)) FROM ${schema}.carried) > ${String(mostCarriedBytes)} THEN
      place := jsonb_set(place, '{stale}', (place -> 'stale') || (SELECT jsonb_agg(DISTINCT tab::int8) FROM ${schema}.carried));
    ELSE
      keys := (SELECT json_agg(carried) FROM ${schema}.carried);
    END IF;
    ${save(
      round,
      `json_build_object('turn', NEW.turn, 'has_ended', NEW.has_ended, 'answered', NEW.answered, 'position', place,
                         'carried', coalesce(keys, '[]'))`,
    )};
    RETURN NULL;
  END`;

const saveSetup = (schema: string, { setup }: Copies): string => `
  BEGIN
    ${save(
      setup,
      `SELECT json_build_object('layouts', layouts, 'scope', scope, 'undo', ARRAY(SELECT undo FROM ${schema}.undo)) FROM ${schema}.state`,
    )};
    RETURN NULL;
  END`;

const recover = (schema: string, { round, setup }: Copies): string => `
  DECLARE kept jsonb := ${saved(round)} || ${saved(setup)};
  BEGIN
    INSERT INTO ${schema}.state (turn, has_ended, answered, position, layouts, scope)
      SELECT turn, has_ended, answered, position, layouts, scope FROM jsonb_populate_record(NULL::${schema}.state, kept)
      ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN RETURN; END IF;
    INSERT INTO ${schema}.carried SELECT * FROM jsonb_populate_recordset(NULL::${schema}.carried, kept -> 'carried');
    INSERT INTO ${schema}.undo (tab, statement)
      SELECT tab, statement FROM jsonb_populate_recordset(NULL::${schema}.undo, kept -> 'undo') ORDER BY number;
  END`;

function definitions(name: string, copies: Copies): string {
  const schema = schemaOf(name);
  const routine = (head: string, body: typeof recover): string =>
    `CREATE FUNCTION ${schema}.${head} LANGUAGE plpgsql SET search_path = '' AS ${quoteText(body(schema, copies))}`;
  return `${tables(schema, copies)};
    ${routine('save_round() RETURNS trigger', saveRound)};
    ${routine('save_setup() RETURNS trigger', saveSetup)};
    ${routine('recover() RETURNS void', recover)};
    CREATE TRIGGER round AFTER UPDATE ON ${schema}.state FOR EACH ROW EXECUTE FUNCTION ${schema}.save_round();
    CREATE TRIGGER setup AFTER UPDATE ON ${schema}.state FOR EACH ROW
      WHEN (NEW.turn = 0 OR NEW.layouts <> OLD.layouts) EXECUTE FUNCTION ${schema}.save_setup();
    CREATE TRIGGER setup AFTER INSERT OR DELETE ON ${schema}.undo EXECUTE FUNCTION ${schema}.save_setup();
    ALTER TABLE ${schema}.state ENABLE ALWAYS TRIGGER round, ENABLE ALWAYS TRIGGER setup;
    ALTER TABLE ${schema}.undo ENABLE ALWAYS TRIGGER setup;
    COMMENT ON LARGE OBJECT ${copies.round} IS ${quoteText(backName(name))};
    COMMENT ON LARGE OBJECT ${copies.setup} IS ${quoteText(backName(name))};
    INSERT INTO ${schema}.state DEFAULT VALUES;
    UPDATE ${schema}.state SET turn = 0;
    SELECT nextval(${quoteText(`${schema}.asked`)})`;
}

/** The session must not be in a transaction. */
export async function createState(source: SqlSession, name: string): Promise<void> {
  await source.query('BEGIN');
  const [row = {}] = await source.query('SELECT lo_create(0) AS round, lo_create(0) AS setup');
  const copies = { round: String(numberOf(row, 'round')), setup: String(numberOf(row, 'setup')) };
  await source.query(definitions(name, copies));
  await source.query('COMMIT');
}

/** Whether the tables exist. Then they have their rows, for as long as this session lives. */
export async function openState(source: SqlSession, name: string): Promise<boolean> {
  if ((await source.rows('SELECT FROM pg_namespace WHERE nspname = $1', [backName(name)])).length === 0)
    return false;
  if ((await source.query(`SELECT FROM ${schemaOf(name)}.state`)).length === 0)
    await source.query(`SELECT ${schemaOf(name)}.recover()`);
  return true;
}

export async function dropState(source: SqlSession, name: string): Promise<void> {
  await source.query(`DROP SCHEMA IF EXISTS ${schemaOf(name)} CASCADE`);
  await source.rows(
    "SELECT lo_unlink(objoid) FROM pg_description WHERE classoid = 'pg_largeobject'::regclass AND description = $1",
    [backName(name)],
  );
}
