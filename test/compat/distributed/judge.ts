import { Judge, type Verdict } from '../judge.ts';
import type { Answer } from '../statements.ts';

/** What is known of a statement beforehand. */
export interface Known {
  /** Its recorded verdict with ordinary tables. */
  readonly usual: Verdict | undefined;
  /** Its entry in `reviewed.ts` of this folder. */
  readonly reviewed: Verdict | undefined;
}

/** The mode warns where the product refuses inheritance, and goes on with an ordinary table. */
const refusal = 'WARNING:  0A000';
/** Verdicts that need no explanation. */
const final = new Set<Verdict>(['equal', 'plan', 'refused']);
/** With these, the answer is known to differ from PostgreSQL's whatever the kind of the table. */
const explaining = new Set<Verdict | undefined>(['described', 'follows', 'storage', 'unordered', 'lenient']);

const isAboutParts =
  /^(?:Partition key: HASH|Number of partitions: 3 |Partitions: .*_p0|.*_p[12]"? FOR VALUES WITH \(modulus 3,)/u;

/** Without what `\d` says about the partitions of a distributed table, or without their numbers in `tableoid`. */
function asOrdinary(answer: Answer | undefined): Answer | undefined {
  if (answer === undefined) return undefined;
  const { statement, printed } = answer;
  if (/^\s*\\d/mu.test(statement))
    return {
      ...answer,
      printed: printed
        .filter((line) => !isAboutParts.test(line))
        .map((line) =>
          line
            .toLowerCase()
            .replace(/partitioned (?=table "|index ")|, partitioned(?=,?$)/u, '')
            .trim(),
        ),
    };
  // The variable of update.sql is a query for it.
  if (!/\btableoid\b|:show_data/iu.test(statement)) return answer;
  // A longer name makes its column wider.
  return {
    ...answer,
    printed: printed.map((line) => line.replaceAll(/_p\d\b|(?<=-)-+| +(?= |$)|^ +/gu, '')),
  };
}

/** This function of stats_ext.sql gives the planner's estimate, and then the true number of rows. */
const withoutEstimate = (answer: Answer | undefined): Answer | undefined =>
  answer?.statement.includes('check_estimated_rows(') === true
    ? { ...answer, printed: answer.printed.map((line) => line.replace(/^ *\d+ \|/u, '')) }
    : answer;

/**
 * The verdict if all tables are distributed. An earlier difference about the same table explains nothing here: the order of rows differs
 * so often that this would excuse most tables.
 */
export function distributedVerdict(
  plain: Answer | undefined,
  compute: Answer | undefined,
  { usual, reviewed }: Known,
): Verdict {
  const own = new Judge().verdict(plain, compute);
  const isRefused =
    compute !== undefined &&
    compute.printed.includes(refusal) &&
    /\binherits?\b/iu.test(compute.statement) &&
    !compute.printed.some((line) => line.startsWith('ERROR'));
  if (own === 'plan' && isRefused) return 'refused';
  if (final.has(own)) return own;
  if (own === 'internal') return reviewed === 'error' ? reviewed : own;
  if (new Judge().verdict(withoutEstimate(plain), withoutEstimate(compute)) === 'equal') return 'plan';
  if (new Judge().verdict(asOrdinary(plain), asOrdinary(compute)) === 'equal') return 'partitions';
  return reviewed ?? (explaining.has(usual) ? usual : undefined) ?? own;
}
