import { Command, type ErrorOptions } from 'commander';
import { printable } from './table.ts';

/** Commander only counts stray words. Usually they are the rest of a value whose quotes were forgotten. */
export class KlusterCommand extends Command {
  override createCommand(name?: string): Command {
    return new KlusterCommand(name);
  }

  override error(message: string, options?: ErrorOptions): never {
    if (options?.code !== 'commander.excessArguments') return super.error(message, options);
    const stray = this.args.slice(this.registeredArguments.length).map((word) => `'${printable(word)}'`);
    return super.error(
      `error: too many arguments for '${this.name()}': ${stray.join(' ')}\n` +
        "hint: put quotes around a value with spaces, such as '2026-12-17 12:00:00'",
      options,
    );
  }
}
