import { Command, type ErrorOptions, type Option } from 'commander';
import { chosenWord } from '../../base/core/parameters/choice.ts';
import { unlessSecret } from '../../base/core/parameters/secrecy.ts';
import { printable } from '../../base/core/printable.ts';

export class KlusterCommand extends Command {
  override createCommand(name?: string): Command {
    return new KlusterCommand(name);
  }

  /** Choices are read as the API reads them. */
  override addOption(option: Option): this {
    const { argChoices: words, parseArg: parse } = option;
    if (words !== undefined && parse !== undefined)
      option.argParser((text, previous: unknown) => parse(chosenWord(words, text) ?? text, previous));
    return super.addOption(option);
  }

  /** Commander only counts stray words. Usually they are the rest of a value whose quotes were forgotten. */
  override error(message: string, options?: ErrorOptions): never {
    if (options?.code !== 'commander.excessArguments') return super.error(message, options);
    const stray = this.args
      .slice(this.registeredArguments.length)
      .map((word) => `'${printable(unlessSecret(word))}'`);
    return super.error(
      `error: too many arguments for '${this.name()}': ${stray.join(' ')}\n` +
        "hint: put quotes around a value with spaces, such as '2026-12-17 12:00:00'",
      options,
    );
  }
}
