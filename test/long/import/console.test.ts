import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestBrowser } from '../../support/browser.ts';
import { ImportGround } from '../../support/import/import-ground.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let ground: ImportGround;
let source: SourceServer;
let browser: TestBrowser;

beforeAll(async () => {
  source = await startSourceServer(await scratchDirectory());
  await source.query(`CREATE TABLE items (id serial PRIMARY KEY, weight float8); CREATE TABLE notes (note text);
    INSERT INTO items (weight) VALUES (1), ('1.7976931348621161e308')`);
  ground = await ImportGround.start('127.0.213', 1);
  await ground.createCluster('main');
  browser = await TestBrowser.start(ground.installation.client.url);
});
afterAll(async () => {
  await browser?.close();
  await source?.stop();
  await ground?.close();
});

it(
  'a database is checked, imported, cut over and returned in the console',
  { timeout: 300_000 },
  async () => {
    const path = '/console/clusters/1?tab=import';
    const page = await browser.open(path);
    page.setDefaultTimeout(60_000);
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await page.getByLabel('URL of the source').fill(source.url);
    await page.getByLabel(/^Password/).fill(source.address.password);
    await button('Check').click();
    await page.getByText('The database cannot be imported as it is').waitFor();
    expect(await button('Start the import').isDisabled()).toBe(true);
    expect(await browser.obstacles(page)).toEqual([]);
    await browser.picture(page, 'import-check', true);

    await source.query("DELETE FROM items WHERE weight = '1.7976931348621161e308'");
    await button('Check').click();
    await button('Start the import').click();
    await page.waitForURL(/jobs/);
    await ground.when(({ phase }) => phase === 'following');
    const steps = [
      ['Cut over to the cluster', 'cut_over'],
      ['Return to the source', 'returned'],
      ['Finish an import', 'finished'],
    ] as const;
    for (const [title, next] of steps) {
      await page.goto(`${ground.installation.client.url}${path}`);
      const link = page.getByRole('link', { name: title });
      await link.waitFor();
      expect(await browser.obstacles(page)).toEqual([]);
      await browser.picture(page, `import-before-${next}`, true);
      await link.click();
      await page.locator('.starting button').click();
      await ground.when(({ phase }) => phase === next);
    }
    const narrow = await browser.open(path, { language: 'zh', width: 390 });
    await narrow.getByText('已完成', { exact: true }).waitFor();
    expect(await browser.overflows(narrow)).toEqual([]);
    expect(browser.faults).toEqual([]);
  },
);
