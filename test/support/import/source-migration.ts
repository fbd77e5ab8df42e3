import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { rowsAt } from './import-ground.ts';

/** What `migrateSource` changes. The source needs it before the import begins. */
export const migratedSchema = `
  CREATE TABLE public.member (id serial PRIMARY KEY, name text);
  CREATE TABLE public.badge (id int PRIMARY KEY);
  CREATE TABLE public.visit (id serial, month int, member int REFERENCES public.member, PRIMARY KEY (id, month)) PARTITION BY LIST (month);
  CREATE TABLE public.visit_1 PARTITION OF public.visit FOR VALUES IN (1);
  CREATE INDEX ON public.visit (member);
  INSERT INTO public.member (name) SELECT 'member ' || n FROM generate_series(1, 50) AS n;
  INSERT INTO public.badge SELECT generate_series(1, 50);
  INSERT INTO public.visit (month, member) SELECT 1, generate_series(1, 50)`;

/** In the schema `public`, after `migrateSource`. */
export const migratedTables = ['member', 'badge', 'visit', 'review'] as const;

const migration = [
  "UPDATE public.member SET name = 'early ' || id WHERE id < 9",
  "ALTER TABLE public.member ADD mail text, ADD joined timestamptz NOT NULL DEFAULT now(), ADD tags text[] DEFAULT '{a,NULL}'",
  "UPDATE public.member SET mail = id || '@example.com' WHERE id % 2 = 0",
  'CREATE UNIQUE INDEX member_mail ON public.member (mail)',
  'ALTER TABLE public.badge ADD code uuid DEFAULT gen_random_uuid()',
  'CREATE TABLE public.visit_2 PARTITION OF public.visit FOR VALUES IN (2)',
  'UPDATE public.visit SET month = 2 WHERE id % 3 = 0',
  'CREATE TABLE public.review (id serial PRIMARY KEY, member int NOT NULL REFERENCES public.member, body text UNIQUE)',
  'INSERT INTO public.review (member, body) SELECT id, name FROM public.member',
  'CREATE INDEX CONCURRENTLY member_name ON public.member (name)',
];

/** Adds columns, indexes, a partition and a table, and changes rows in between. */
export async function migrateSource(source: SqlAddress): Promise<void> {
  for (const statement of migration) await rowsAt(source, statement);
}
