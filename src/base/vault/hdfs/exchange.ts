import { request as requestHttp, type IncomingHttpHeaders } from 'node:http';
import { request as requestHttps } from 'node:https';
import { buffer } from 'node:stream/consumers';

/** In ms; a lost machine refuses nothing, and the other NameNode must be asked before the deadline of the call. */
const connectMs = 5000;

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/**
 * Sends one HTTP request and reads the whole response. Does not follow redirects. Node's `fetch` cannot be
 * used: a DataNode of HDFS sends an unrequested `100 Continue`, which `fetch` treats as an error.
 */
export async function exchange(
  url: URL,
  method: string,
  signal: AbortSignal,
  content?: Uint8Array,
): Promise<Reply> {
  const request = url.protocol === 'https:' ? requestHttps : requestHttp;
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, signal }, (response) => {
      const { statusCode: status = 0, headers } = response;
      buffer(response).then((body) => {
        resolve({ status, headers, body });
      }, reject);
    });
    sent.on('error', reject);
    const timer = setTimeout(() => {
      if (sent.socket?.connecting === true)
        sent.destroy(new Error(`no connection to ${url.host} within ${String(connectMs)} ms`));
    }, connectMs);
    sent.once('close', () => {
      clearTimeout(timer);
    });
    sent.end(content);
  });
}
