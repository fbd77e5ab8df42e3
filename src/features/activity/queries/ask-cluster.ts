import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { isInUse } from '../../../base/core/model.ts';
import {
  closePostgres,
  openPostgres,
  PostgresSession,
  withPostgres,
} from '../../../base/engines/postgres/connection.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../base/engines/sql.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { computeAddresses, type AddressedCompute } from '../../../control/queries/answering-compute.ts';
import { mapParallel } from '../../../control/queries/doctor/map-parallel.ts';

/** The first extension that knows the statements and sessions of the whole cluster. */
const neededVersion = '1.6';
/** In ms; for a statement that reads one row of the catalog. */
const probeMs = 2000;
/** In ms; the server ends a question that takes longer, before the client gives up. */
const questionMs = 15_000;

interface Probed extends AddressedCompute {
  /** Why the node cannot be asked; null if it can. */
  readonly fault: { readonly kind: 'silent' | 'outdated'; readonly text: string } | null;
}

async function probe(compute: AddressedCompute, signal: AbortSignal): Promise<Probed> {
  const { name } = compute.node;
  try {
    const [row] = await withPostgres(compute.address, signal, (session) =>
      session.rows(
        `SELECT extversion FROM pg_extension
          WHERE extname = 'kluster' AND string_to_array(extversion, '.')::int[] < string_to_array($1, '.')::int[]`,
        [neededVersion],
        { timeoutMs: probeMs },
      ),
    );
    if (row === undefined) return { ...compute, fault: null };
    const text = `compute node ${name} runs extension ${textOf(row, 'extversion')}, but needs ${neededVersion}`;
    return { ...compute, fault: { kind: 'outdated', text } };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof EngineSqlError)) throw error;
    const text = `compute node ${name} does not answer: ${errorText(error)}`;
    return { ...compute, fault: { kind: 'silent', text } };
  }
}

export interface Question<Found> {
  readonly cluster: number;
  /** Whether another node may be asked when the connection breaks. */
  readonly isRepeatable: boolean;
  /** @param node name of the compute node of the session */
  ask(session: SqlSession, node: string): Promise<Found>;
}

export interface Answer<Found> {
  readonly found: Found;
  /** What the answer lacks, and why. */
  readonly missing: readonly string[];
}

/** The extension reports with warnings which parts of the cluster it could not read. */
async function askNode<Found>(
  { node, address }: AddressedCompute,
  question: Question<Found>,
  signal: AbortSignal,
): Promise<Answer<Found>> {
  const link = await openPostgres(address, signal);
  const warnings = new Set<string>();
  link.client.on('notice', ({ message }) => warnings.add(message ?? ''));
  try {
    const session = new PostgresSession(
      { ...address, statementTimeoutMs: questionMs + probeMs },
      signal,
      link,
    );
    await session.rows(
      "SELECT set_config('client_min_messages', 'warning', false), set_config('statement_timeout', $1, false)",
      [String(questionMs)],
    );
    return { found: await question.ask(session, node.name), missing: [...warnings] };
  } finally {
    closePostgres(link);
  }
}

/** A node that the manager has found silent gets one sentence, although the extension reports it too. */
function missingOf(probed: readonly Probed[], warnings: readonly string[]): readonly string[] {
  const faulty = new Set(probed.flatMap(({ node, fault }) => (fault === null ? [] : node.name)));
  const isKnown = (warning: string): boolean => {
    const named = warning.match(/\bcomp\d+\b/g) ?? [];
    return named.length > 0 && named.every((name) => faulty.has(name));
  };
  return [...probed.flatMap(({ fault }) => fault?.text ?? []), ...warnings.filter((one) => !isKnown(one))];
}

function nobodyAnswers(cluster: number, probed: readonly Probed[]): KlusterError {
  const reasons = probed.length === 0 ? ['none runs'] : missingOf(probed, []);
  return new KlusterError(
    probed.some(({ fault }) => fault?.kind === 'outdated') ? 'extension_outdated' : 'engine_sql',
    `No compute node of cluster ${String(cluster)} can show statements and sessions: ${reasons.join('; ')}`,
  );
}

/**
 * Asks one compute node about the whole cluster, as its superuser. All nodes are probed at the same time before, so any
 * number of frozen nodes costs one deadline.
 * @throws KlusterError cluster_not_found, extension_outdated; engine_sql when no compute node answers
 */
export async function askCluster<Found>(
  services: Pick<Services, 'catalog'>,
  question: Question<Found>,
  signal: AbortSignal,
): Promise<Answer<Found>> {
  const { catalog } = services;
  const id = clusterId(question.cluster);
  if ((await catalog.database.read((sql) => catalog.clusters.find(sql, id), signal)) === undefined)
    throw new KlusterError('cluster_not_found', `There is no cluster with id ${String(id)}`);
  const computes = (await computeAddresses(services, id, signal)).filter(({ node }) => isInUse(node));
  const probed = await mapParallel(computes, (compute) => probe(compute, signal));
  // An inactive node answers, but may be cut off from the shards and the metadata.
  const usable = probed
    .filter(({ fault }) => fault === null)
    .toSorted((one, other) => Number(other.node.status === 'active') - Number(one.node.status === 'active'));
  for (const compute of usable) {
    try {
      const { found, missing } = await askNode(compute, question, signal);
      return { found, missing: missingOf(probed, missing) };
    } catch (error) {
      const isLost = error instanceof EngineSqlError && error.connectionLost;
      if (!isLost || !question.isRepeatable || compute === usable.at(-1)) throw error;
    }
  }
  throw nobodyAnswers(question.cluster, probed);
}
