import { readFile, readdir, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { TemplateStore } from '../../../src/base/engines/template.ts';
import { scratchDirectory } from '../../support/scratch.ts';

async function countingTemplate(fail: { next: boolean } = { next: false }) {
  const made: string[] = [];
  const template = {
    name: 'engine-1',
    async build(directory: string): Promise<void> {
      made.push(directory);
      await writeFile(join(directory, 'file'), 'content');
      await new Promise((later) => setTimeout(later, 50));
      if (fail.next) throw new Error('the disk is full');
    },
  };
  return { made, template, root: await scratchDirectory() };
}

test('parallel requests for a template, also from several stores, create it once', async () => {
  const { made, template, root } = await countingTemplate();
  const user = await engineUser();
  const stores = [new TemplateStore(root, user), new TemplateStore(root, user)];
  const directories = await Promise.all([...stores, ...stores].map((store) => store.directory(template)));
  expect(new Set(directories).size).toBe(1);
  expect(made).toHaveLength(1);
  expect(await readFile(join(directories[0] ?? '', 'file'), 'utf8')).toBe('content');
});

test('templates that were not used for a month are deleted, and made again on demand', async () => {
  const { made, template, root } = await countingTemplate();
  const store = new TemplateStore(root, await engineUser());
  const use = (name: string) => store.directory({ ...template, name });
  const ages = { old: 40, recent: 20, wanted: 40 };
  for (const name of Object.keys(ages)) await use(name);
  for (const [name, days] of Object.entries(ages))
    await utimes(join(root, name), 0, Date.now() / 1000 - days * 86_400);
  await use('wanted');
  expect((await readdir(root)).filter((name) => name in ages).toSorted()).toEqual(['recent', 'wanted']);
  expect(await readFile(join(await use('old'), 'file'), 'utf8')).toBe('content');
  expect(made).toHaveLength(4);
});

test('a failed creation is not used: the next request starts again', async () => {
  const fail = { next: true };
  const { made, template, root } = await countingTemplate(fail);
  const store = new TemplateStore(root, await engineUser());
  await expect(store.directory(template)).rejects.toThrow('the disk is full');
  expect(await readdir(join(root, 'engine-1'))).toEqual([]);
  fail.next = false;
  await store.directory(template);
  expect(made).toHaveLength(2);
});
