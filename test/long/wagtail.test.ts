import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { applyTopology } from '../../src/base/engines/postgres/topology.ts';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import { PythonTools } from '../support/python-tools.ts';
import { ownDirectory } from '../support/scratch.ts';

/**
 * Wagtail is an application of Django with a long history of migrations, written for PostgreSQL. It must start
 * with only the settings that PostgreSQL needs. The first run needs Python 3 and PyPI.
 */
const python = new PythonTools('wagtail-8.1.1', ['wagtail==8.1.1', 'psycopg[binary]==3.3.11']);
const deadlineMs = 900_000;
const run = promisify(execFile);

/** What an editor does, and what the tests of Django projects need: rows before those that they refer to. */
const work = `
from django.contrib.auth import get_user_model
from django.core.management import call_command
from django.test import Client
from home.models import HomePage
from wagtail.models import Page, Site
editor = get_user_model().objects.create_superuser('editor', 'editor@example.org', 'secret')
root = Site.objects.get(is_default_site=True).root_page
page = root.add_child(instance=HomePage(title='A first page', slug='first'))
page.title = 'A changed page'
page.save_revision(user=editor).publish()
copy = page.copy(update_attrs={'slug': 'copy', 'title': 'A copy'})
page.move(copy, pos='last-child')
print('found', [found.title for found in Page.objects.search('changed')])
print('http', Client(HTTP_HOST='localhost').get('/').status_code)
call_command('dumpdata', use_natural_foreign_keys=True, exclude=['contenttypes', 'auth.permission'], output='all.json')
call_command('flush', interactive=False)
call_command('loaddata', 'all.json')
print('pages', sorted(Page.objects.values_list('title', flat=True)))
Page.objects.get(slug='copy').delete()
editor.delete()
print('left', Page.objects.count())
`;

let node: ComputeNode;
let directory: string;

beforeAll(async () => {
  directory = await ownDirectory();
  [node] = await Promise.all([startComputeNode(25_571), python.install()]);
}, deadlineMs);

/** Creates a project as Wagtail's tutorial does, and returns a function that runs its `manage.py`. */
async function startProject(name: string): Promise<(...args: readonly string[]) => Promise<string>> {
  await run(python.program('wagtail'), ['start', name], { cwd: directory });
  const { hostaddr: HOST, port: PORT, user: USER, password: PASSWORD } = node.address;
  const database = { ENGINE: 'django.db.backends.postgresql', NAME: name, HOST, PORT, USER, PASSWORD };
  const settings = `from .base import INSTALLED_APPS
INSTALLED_APPS.append('django.contrib.postgres')
DATABASES = {'default': ${JSON.stringify(database)}}
`;
  const project = join(directory, name);
  await writeFile(join(project, name, 'settings', 'local.py'), settings, { mode: 0o600 });
  return async (...args) => {
    const { stdout } = await run(python.program('python'), ['manage.py', ...args], {
      cwd: project,
      timeout: deadlineMs,
    });
    return stdout;
  };
}

test.for([2, 1])('Wagtail on a cluster with %i shards', { timeout: 2 * deadlineMs }, async (shards) => {
  await withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
    applyTopology(session, {
      ...node.topology,
      generation: 10 - shards,
      shards: node.topology.shards.slice(0, shards),
    }),
  );
  const name = `site${String(shards)}`;
  const administrator = await node.session();
  await administrator.query(`CREATE DATABASE ${name}`);
  const manage = await startProject(name);
  await manage('migrate');
  const printed = await manage('shell', '--no-imports', '-c', work);
  expect(printed).toContain("found ['A changed page']");
  expect(printed).toContain('http 200');
  expect(printed).toContain("pages ['A changed page', 'A copy', 'Home', 'Root']");
  expect(printed).toContain('left 2');
});
