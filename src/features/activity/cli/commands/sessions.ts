import type { Command } from 'commander';
import { parseSessionId, sessionSignals, type SessionSignal } from '../../../../base/core/api/session-id.ts';
import type { ClusterSessionsJson } from '../../../../base/core/api/activity-json.ts';
import type { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { addClusterOptions, chosenCluster, type ClusterOptions } from '../chosen-cluster.ts';
import { remarkGaps } from '../output.ts';
import { actorLine, sessionsText } from '../session-text.ts';
import type { CliContext } from '../../../../control/cli/context.ts';
import { usageError } from '../../../../control/cli/exit.ts';
import { printJson, printLine } from '../../../../control/cli/terminal.ts';

const signalTexts: Readonly<Record<SessionSignal, { readonly description: string; readonly done: string }>> =
  {
    cancel: {
      description: 'Cancel the running statement of a session',
      done: 'its statement is cancelled, if it runs one. An idle transaction keeps its locks until the session is ended',
    },
    end: {
      description: 'End a session, and roll its transaction back',
      done: 'it ends, and its transaction is rolled back',
    },
  };

/** People also know sessions by the numbers of SQL. Then they learn the id, and can check whose it is. */
function notAnId(text: string, { sessions, at }: ClusterSessionsJson): KlusterError {
  const meant = sessions.filter(({ session, pid }) => [session, pid].map(String).includes(text.trim()));
  return usageError(
    [
      `${text} is no id from \`kluster sessions\`. An id includes the start of its session, because numbers are used again.`,
      ...meant.map((session) => `This number now belongs to ${actorLine(session, at)}`),
    ].join('\n'),
  );
}

/** `kluster sessions [cancel|end]`. */
export function addSessionsCommands(program: Command, context: CliContext): void {
  const { terminal } = context;
  const sessions = program
    .command('sessions')
    .description('Show the sessions of a cluster and who waits for whom; cancel or end one');
  addClusterOptions(sessions)
    .option('--all', 'also list idle sessions')
    .action(async () => {
      const options = sessions.optsWithGlobals<ClusterOptions & { readonly all?: boolean }>();
      const { api, cluster } = await chosenCluster(context, options);
      const reply = await api.sessions(cluster);
      if (options.json === true) return printJson(terminal, reply);
      printLine(terminal, sessionsText(terminal, reply, options.all === true));
      return remarkGaps(terminal, reply, 'the statements of sessions');
    });
  for (const how of sessionSignals) {
    const command = sessions
      .command(how)
      .description(signalTexts[how].description)
      .argument('<id>', 'id of the session, from `kluster sessions`');
    addClusterOptions(command).action(async (id: string) => {
      const options = command.optsWithGlobals<ClusterOptions>();
      const { api, cluster } = await chosenCluster(context, options);
      if (parseSessionId(id) === undefined) throw notAnId(id, await api.sessions(cluster));
      await api.signalSession(cluster, id, how);
      if (options.json === true) printJson(terminal, { id });
      else printLine(terminal, `session ${id.trim()}: ${signalTexts[how].done}`);
    });
  }
}
