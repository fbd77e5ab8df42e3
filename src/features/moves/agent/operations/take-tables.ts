import Type from 'typebox';
import Value from 'typebox/value';
import { AgentClient } from '../../../../base/client/agent.ts';
import type { OperationProgress } from '../../../../base/core/agent-protocol.ts';
import { instanceId } from '../../../../base/core/ids.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { OwnLag } from '../../../../agent/operations/copy-pace.ts';
import { restMs } from '../../../../base/changes/pipeline/pace.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { tableFilesOf } from '../../../../agent/instances/table-files-of.ts';

const TablePass = Type.Object({ key: Type.String(), until: Type.Number() });
/** Agents do not check it in requests of other agents. */
const anyEpoch = 1;

const File = Type.Object({
  /** Relative to the data directory of the source server. */
  from: Type.String({ maxLength: 1000 }),
  /** Relative to the data directory of the target server. */
  to: Type.String({ maxLength: 1000 }),
});

/**
 * Copies table files from a server on another machine, which keeps the tables locked. Transfer errors are
 * found by the import, because each page has a checksum.
 */
export const takeTablesOperation = defineOperation({
  name: 'take-tables',
  request: Type.Object({
    instanceId: Type.String(),
    from: Type.Object({ hostaddr: Type.String(), agentPort: Type.Integer(), instanceId: Type.String() }),
    /** Permission to read them, as encrypted JSON. */
    sealedPass: Type.String({ maxLength: 1000, pattern: '^[\\w-]+$' }),
    files: Type.Array(File),
    /** Null: no limit. */
    bytesPerSecond: Type.Union([Type.Integer({ minimum: 1 }), Type.Null()]),
  }),
  subject: (request) => `tables of ${request.instanceId}`,
  async run(
    { signal, instances, secret, report },
    { instanceId: id, from, sealedPass, files, bytesPerSecond },
  ) {
    const own = tableFilesOf(instances, id);
    const pass = Value.Parse(TablePass, JSON.parse(unseal(secret, 'table-pass', sealedPass)));
    const source = new AgentClient({
      hostaddr: from.hostaddr,
      port: from.agentPort,
      secret: { ...pass, instanceId: from.instanceId },
      epoch: () => anyEpoch,
    });
    const ownLag = new OwnLag(copiesOf(instances, id));
    let bytes = 0;
    for (const { from: there, to } of files) {
      const pieceAt = (offset: number): Promise<Buffer> =>
        source.tableFile(instanceId(from.instanceId), { name: there, offset }, signal);
      await own.write(to, async (file) => {
        let piece = await pieceAt(0);
        for (let offset = 0; piece.length > 0;) {
          const pieceBytes = piece.length;
          offset += pieceBytes;
          bytes += pieceBytes;
          const from = performance.now();
          // The next piece arrives while this one is written.
          [piece] = await Promise.all([pieceAt(offset), file.appendFile(piece)]);
          const pieceMs = performance.now() - from;
          const lag = await ownLag.read(signal);
          report(progressOf(bytes, lag));
          const pauseMs = restMs({ bytesPerSecond, pieceBytes, pieceMs, lag });
          if (pauseMs > 0) await sleep(pauseMs, signal);
        }
      });
    }
    return { bytes };
  },
});

/** @param lag why it is slow, in seconds; 0: it is not slow */
const progressOf = (bytes: number, lag: number): OperationProgress => ({
  doing: lag > 0 ? `copying slowly, because the replica is ${lag.toFixed(0)} s behind` : 'copying',
  done: bytes,
  total: 0,
  facts: { lagMs: lag * 1000 },
});
