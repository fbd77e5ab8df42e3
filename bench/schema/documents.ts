import type { Part } from '../distributed/part.ts';
import type { Servers } from '../distributed/servers.ts';
import type { Subject } from '../distributed/subject.ts';
import { shown } from '../page/result.ts';
import { repeated } from '../tenants/work.ts';
import { atMost, partOf } from './indexes.ts';

const searches = 3;
const search = "SELECT id FROM document WHERE words @@ ('rare' || $1::int)::tsquery";

/** Each document has 999 of about 50,000 words, and one of its own. */
async function searchIn(
  subject: Subject,
  documents: number,
): Promise<{ readonly ms: number; readonly rowsRead: number }> {
  return (await subject.createSchema('documents')).withSession(async (session) => {
    await session.query('CREATE TABLE document (id int PRIMARY KEY, words tsvector)');
    await session.query(
      `INSERT INTO document SELECT n, array_to_tsvector(
         ARRAY(SELECT 'w' || (n * 7919 + k * (n % 1000 + 1)) % 50021 FROM generate_series(1, 999) AS k) || ('rare' || n))
         FROM generate_series(1, $1::int) AS n`,
      [documents],
    );
    await session.query('CREATE INDEX ON document USING gin (words)');
    await session.query('ANALYZE document');
    const ms = await repeated(session, searches, { text: search, rows: 1 }, (turn) => [turn + 1]);
    const plan = await session.query({ text: `EXPLAIN ANALYZE ${search}`, values: [1], rowMode: 'array' });
    return { ms, rowsRead: Number(/Shard Rows Read: (\d+)/u.exec(plan.rows.join('\n'))?.[1]) };
  });
}

export async function measureDocuments({ postgres, kluster }: Servers, documents: number): Promise<Part[]> {
  const [plain, own] = [await searchIn(postgres, documents), await searchIn(kluster, documents)];
  const work = `a rare word in ${shown(documents)} documents of 1,000 words, ms`;
  return [
    partOf(
      work,
      [shown(plain.ms), `${shown(own.ms)}, reading ${shown(own.rowsRead)} rows`],
      own.ms / plain.ms,
      atMost(5),
    ),
  ];
}
