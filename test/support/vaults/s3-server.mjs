// Arguments: directory, address, port.
//
// s3rver's own store is not atomic as S3 is. It answers before it has written an object, and crashes if a deletion removes the
// folder meanwhile. So these two changes are made synchronously here.
import { createHash } from 'node:crypto';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { buffer } from 'node:stream/consumers';
import S3rver from 's3rver';

const [directory, address, port] = process.argv.slice(2);
const configureBuckets = [{ name: 'backups' }];
const server = new S3rver({ directory, address, port: Number(port), silent: true, configureBuckets });
const { store } = server;

function replace(path, content) {
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
}

store.putObject = async ({ bucket, key, content }) => {
  const bytes = await buffer(content);
  const md5 = createHash('md5').update(bytes).digest('hex');
  const path = store.getResourcePath(bucket, key, 'object');
  mkdirSync(dirname(path), { recursive: true });
  replace(`${path}.md5`, md5);
  replace(path, bytes);
  return { size: bytes.length, md5 };
};

store.deleteObject = (bucket, key) => {
  rmSync(store.getResourcePath(bucket, key, 'object'), { force: true });
};

await server.run();
