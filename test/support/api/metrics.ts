import { expect } from 'vitest';

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The metrics at one address. */
export class Metrics {
  readonly text: string;

  private constructor(text: string) {
    this.text = text;
  }

  static async at(hostaddr: string, port: number): Promise<Metrics> {
    const reply = await fetch(`http://${hostaddr}:${String(port)}/metrics`);
    const text = await reply.text();
    expect(reply.status, text).toBe(200);
    return new Metrics(text);
  }

  get names(): ReadonlySet<string> {
    return new Set([...this.text.matchAll(/^# TYPE (\w+) /gm)].map(([, name = '']) => name));
  }

  samples(name: string): readonly Sample[] {
    return [...this.text.matchAll(new RegExp(String.raw`^${name}(?:\{(.*)\})? (\S+)$`, 'gm'))].map(
      ([, labels = '', value]) => ({
        labels: Object.fromEntries(
          [...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, key, text]) => [key, text]),
        ),
        value: Number(value),
      }),
    );
  }

  /** For a metric with one sample. */
  value(name: string): number | undefined {
    return this.samples(name)[0]?.value;
  }
}
