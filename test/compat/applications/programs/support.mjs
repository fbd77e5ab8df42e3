import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export const show = (name, value) => process.stdout.write(`result ${name} ${JSON.stringify(value)}\n`);

const { PGUSER, PGPASSWORD, DATABASES } = process.env;
export const urls = DATABASES.split(' ').map(
  (at) => `postgres://${PGUSER}:${encodeURIComponent(PGPASSWORD)}@${at}`,
);

/** Returns the first result of `check` that is true. */
export async function until(what, check, withinMs = 90_000) {
  for (const deadline = performance.now() + withinMs; performance.now() < deadline; await sleep(100)) {
    const result = await check();
    if (result) return result;
  }
  throw new Error(`waited in vain for ${what}`);
}

export async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  return port;
}

/** Runs a server during `work`, which starts when `url` answers. Returns the lines of its log. */
export async function withServer([file, ...args], { environment, url }, work) {
  const server = spawn(file, args, {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = once(server, 'close');
  let log = '';
  server.stderr.setEncoding('utf8').on('data', (text) => (log += text));
  const answers = async () => {
    if (server.exitCode !== null) throw new Error(`${file} has ended`);
    return (await fetch(url).catch(() => null))?.ok;
  };
  try {
    await until(file, answers, 400_000);
    await work();
  } catch (error) {
    process.stderr.write(log.slice(-6000));
    throw error;
  } finally {
    server.kill();
    await ended;
  }
  return log.split('\n');
}

/** A function for requests with JSON. It throws if a request has another status than expected. */
export const clientOf =
  (base, authorization) =>
  async (method, path, body, expected = 2) => {
    const response = await fetch(base + path, {
      method,
      headers: { 'content-type': 'application/json', ...(authorization && { authorization }) },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!String(response.status).startsWith(String(expected)))
      throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text === '' ? null : JSON.parse(text);
  };
