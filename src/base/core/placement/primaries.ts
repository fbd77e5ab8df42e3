/**
 * Chooses the primary of each group so that the machines get numbers of primaries that are as equal as
 * possible. Algorithm (optimal semi-matching): start with any choice; while there is a chain of groups from a
 * machine to one with at least two primaries fewer, move the primaries along it.
 * @param present the choice to start with; it changes only where that makes the numbers more equal
 */
export function choosePrimaries<Member>(
  groups: readonly (readonly Member[])[],
  primariesBefore: (member: Member) => number,
  present: readonly (Member | undefined)[] = [],
): readonly (Member | undefined)[] {
  const count = new Map<Member, number>();
  for (const member of groups.flat()) count.set(member, primariesBefore(member));
  const load = (member: Member): number => count.get(member) ?? 0;
  const add = (member: Member, change: number): void => void count.set(member, load(member) + change);

  const chosen = groups.map((group, index) => {
    const primary = present[index] ?? leastLoaded(group, load);
    if (primary !== undefined) add(primary, 1);
    return primary;
  });
  for (let chain = findChain(groups, chosen, load); chain !== undefined;) {
    for (const { group, to } of chain) {
      const from = chosen[group];
      if (from !== undefined) add(from, -1);
      add(to, 1);
      chosen[group] = to;
    }
    chain = findChain(groups, chosen, load);
  }
  return chosen;
}

function leastLoaded<Member>(group: readonly Member[], load: (member: Member) => number): Member | undefined {
  return group.toSorted((left, right) => load(left) - load(right))[0];
}

/** The new primary of one group. */
interface Move<Member> {
  readonly group: number;
  readonly to: Member;
}

/** Finds a chain of moves that takes a primary from one machine to another with at least two fewer. */
function findChain<Member>(
  groups: readonly (readonly Member[])[],
  chosen: readonly (Member | undefined)[],
  load: (member: Member) => number,
): readonly Move<Member>[] | undefined {
  for (const start of new Set(chosen)) {
    if (start === undefined) continue;
    const reachedBy = new Map<Member, readonly Move<Member>[]>([[start, []]]);
    for (const [member, moves] of reachedBy) {
      if (load(start) - load(member) >= 2) return moves;
      for (const move of movesFrom(groups, chosen, member)) {
        if (!reachedBy.has(move.to)) reachedBy.set(move.to, [...moves, move]);
      }
    }
  }
  return undefined;
}

/** All possible moves of one primary away from a machine. */
function movesFrom<Member>(
  groups: readonly (readonly Member[])[],
  chosen: readonly (Member | undefined)[],
  from: Member,
): readonly Move<Member>[] {
  return groups.flatMap((members, group) =>
    chosen[group] === from ? members.map((to) => ({ group, to })) : [],
  );
}
