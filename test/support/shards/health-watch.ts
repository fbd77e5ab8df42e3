import type { Page } from 'playwright-core';
import { eventually } from '../catalog/catalog-probe.ts';

/** What a page says about the health of a cluster at one moment. */
interface Seen {
  readonly side: string;
  readonly head: string;
  readonly banners: readonly string[];
  /** The state of the first shard on the map. */
  readonly shard: string;
  /** The names of the boxes of the storage nodes. */
  readonly nodes: readonly string[];
}

/** Runs in the page: keeps each different state that is drawn. */
const watching = `
  const text = (selector) => document.querySelector(selector)?.textContent ?? '';
  const texts = (selector) => [...document.querySelectorAll(selector)].map((one) => one.textContent);
  window.seenHealth = [];
  const look = () => {
    const now = {
      side: text('.side-clusters .hidden'),
      head: text('.page-head .quiet').split(' · ').at(-1),
      banners: texts('main .notice'),
      shard: text('.shard-state').split(' · ')[0],
      nodes: [...document.querySelectorAll('.node.source, .node.replica')].map((box) => box.ariaLabel),
    };
    if (JSON.stringify(now) !== JSON.stringify(window.seenHealth.at(-1))) window.seenHealth.push(now);
    requestAnimationFrame(look);
  };
  look();`;

/** Call it when the map of a cluster with one shard is open. */
export async function watchHealth(page: Page): Promise<void> {
  await page.evaluate(watching);
}

/** Waits until the page has drawn the cluster with this health, since `watchHealth`. */
export async function awaitHealth(page: Page, health: string): Promise<void> {
  await eventually(async () => {
    const { words } = await seenHealth(page);
    if (!words.includes(health)) throw new Error(`the page has shown only ${words.join(', ')}`);
  });
}

const isWell = (health: string): boolean => health === 'healthy' || health === 'being checked';

/** Whether one part of the page says the opposite of another. */
function contradicts({ side, head, banners, shard, nodes }: Seen): boolean {
  const serves = nodes.some((name) => /^primary .* serves$/.test(name));
  if (side !== head || isWell(head) !== (banners.length === 0)) return true;
  const isClosed = nodes.some((name) => /^primary .* takes no writes$/.test(name));
  if (head === 'needs attention' && isClosed) return true;
  if (isWell(shard)) return head === 'healthy' && !serves;
  return !banners.some((banner) => banner.includes(`: ${shard}.`)) || (head === 'does not work' && serves);
}

/** All states since `watchHealth`, and those in which the page contradicted itself. */
export async function seenHealth(
  page: Page,
): Promise<{ readonly words: readonly string[]; readonly contradictions: readonly Seen[] }> {
  const seen: readonly Seen[] = await page.evaluate('window.seenHealth');
  return { words: seen.map(({ head }) => head), contradictions: seen.filter(contradicts) };
}
