import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';
import { findPostgres } from '../../src/base/engines/installation/installation.ts';
import { cloneInto, installMs, runIn } from '../support/clone.ts';
import { startPostgresServer } from '../support/postgres-server.ts';
import { ownDirectory } from '../support/scratch.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';

/** A user brings an application's database into a fresh clone, and uses only the command line. */

const hostaddr = '127.0.6.32';

const application = `
  CREATE TABLE author (id serial PRIMARY KEY, email text NOT NULL, languages text[] NOT NULL DEFAULT '{en}');
  CREATE UNIQUE INDEX ON author (lower(email));
  CREATE TABLE post (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, author int NOT NULL REFERENCES author ON DELETE CASCADE,
    title text, slug text, tags text[], votes int[]);
  CREATE INDEX ON post USING gin (tags);
  CREATE TABLE audit (what text, post bigint, tags text[]);
  -- In a dump, these functions come before the tables that they read.
  CREATE FUNCTION tagged(tag text) RETURNS bigint LANGUAGE sql STABLE AS 'SELECT count(*) FROM public.post WHERE tag = ANY (tags)';
  CREATE FUNCTION slug_of(title text) RETURNS text LANGUAGE sql IMMUTABLE RETURN lower(replace(title, ' ', '-'));
  CREATE FUNCTION set_slug() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.slug := public.slug_of(NEW.title); RETURN NEW; END';
  CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN INSERT INTO public.audit VALUES (TG_OP, OLD.id, OLD.tags); RETURN NULL; END';
  CREATE TRIGGER slug BEFORE INSERT OR UPDATE ON post FOR EACH ROW EXECUTE FUNCTION set_slug();
  CREATE TRIGGER audit AFTER UPDATE OR DELETE ON post FOR EACH ROW EXECUTE FUNCTION remember();
  INSERT INTO author (email) SELECT 'Writer' || n || '@example.org' FROM generate_series(1, 20) n;
  INSERT INTO post (author, title, tags, votes)
    SELECT n % 20 + 1, 'Größe ' || n, ARRAY['tag ' || n % 3, NULL, 'a"b'], ARRAY[[n, 1], [2, 3]] FROM generate_series(1, 300) n;
  UPDATE post SET title = 'New title' WHERE id < 5;`;

const changes = (round: number): string => `
  DELETE FROM author WHERE id = ${String(round)};
  UPDATE post SET title = 'Round ${String(round)}', tags = tags || 'late'::text WHERE id % 50 = ${String(round)};`;

const content = `
  SELECT v FROM (
    SELECT a::text FROM author a UNION ALL SELECT p::text FROM post p UNION ALL SELECT a::text FROM audit a
    UNION ALL SELECT 'late: ' || tagged('late')) AS all_rows (v) ORDER BY v COLLATE "C"`;

const psqlOptions = ['-X', '-q', '-At', '-v', 'ON_ERROR_STOP=1'];

/** Runs a client program of PostgreSQL on a plain server. */
async function plainPostgres(): Promise<(program: string, ...words: readonly string[]) => Promise<string>> {
  const server = await startPostgresServer(hostaddr, 5432);
  onTestFinished(() => server.stop());
  const { port, user, password } = server.address;
  const url = `postgresql://${user}:${password}@${hostaddr}:${String(port)}/postgres`;
  const postgres = await findPostgres();
  return (program, ...words) => {
    const { file, args } = postgres.command(program, [`--dbname=${url}`, ...words]);
    return runIn('/', file, ...args);
  };
}

test(
  'a dump that is loaded, moved, backed up, moved again and restored has equal rows',
  { timeout: 2 * installMs },
  async () => {
    const plain = await plainPostgres();
    const dump = join(await ownDirectory(), 'application.sql');
    await plain('psql', ...psqlOptions, '-c', application);
    await plain('pg_dump', '--no-owner', `--file=${dump}`);

    const directory = await ownDirectory();
    const [clone, home] = [await cloneInto(directory), join(directory, 'home')];
    const kluster = (...words: readonly string[]): Promise<string> =>
      runIn(clone, 'bin/kluster', '--home', home, ...words);
    const job = (line: string): Promise<string> => kluster(...line.split(' '), '--watch');
    const psql = (comp: string, ...words: readonly string[]): Promise<string> =>
      kluster('connect', '--cluster', 'quickstart', '--comp', comp, '--', ...psqlOptions, ...words);
    const move = (from: string, to: string): Promise<string> =>
      job(
        `expand-cluster --cluster-id 1 --src-shard-id ${from} --dst-shard-id ${to} --with-linked --table-list postgres.public.post,postgres.public.audit`,
      );
    const change = async (comp: string, round: number): Promise<void> => {
      await plain('psql', ...psqlOptions, '-c', changes(round));
      await psql(comp, '-c', changes(round));
    };
    try {
      await runIn(clone, 'npm', 'run', 'up', '--', '--home', home, '--hostaddr', hostaddr);
      await job('add-comps --cluster-id 1 --comps 1');
      await psql('comp2', '-f', dump);
      await job('add-shards --cluster-id 1 --shards 1 --nodes 3');
      await move('1', '2');
      await change('comp1', 1);
      await job('manual-backup-cluster --cluster-id 1');
      await move('2', '1');
      await change('comp2', 2);
      const [time, expected] = [await timeAfterCommits(), await plain('psql', ...psqlOptions, '-c', content)];
      expect(expected).toContain('(DELETE,');
      for (const comp of ['comp1', 'comp2']) expect(await psql(comp, '-c', content)).toBe(expected);
      await change('comp1', 3);

      await job(
        'create-cluster --nick-name restored --ha-mode no_rep --shards 2 --nodes 1 --comps 1 --dbcfg 1',
      );
      await job(`cluster-restore --src-cluster-id 1 --dst-cluster-id restored --restore-time ${time}`);
      const restored = (statement: string): Promise<string> =>
        kluster('connect', '--cluster', 'restored', '--', ...psqlOptions, '-c', statement);
      expect(await restored(content)).toBe(expected);
      await restored(changes(3));
      expect(await restored(content)).toBe(await plain('psql', ...psqlOptions, '-c', content));
      const { clusters } = JSON.parse(await kluster('status', '--json')) as StatusJson;
      expect(clusters.flatMap(({ shards }) => shards).filter(({ state }) => state !== 'healthy')).toEqual([]);
    } finally {
      await kluster('down', '--purge');
    }
  },
);
