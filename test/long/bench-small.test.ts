import { describe, expect, it } from 'vitest';
import { benchFigures, longestBenchMs, positive, runBench } from '../support/bench-figures.ts';

/** The benchmarks that start no clusters. */
describe('npm run bench', { timeout: longestBenchMs }, () => {
  it('http: compares get_status with a constant, without errors', async () => {
    expect(await benchFigures('http')).toMatchObject({
      bench: 'http',
      constant: { requestsPerSecond: positive, errors: 0 },
      get_status: { requestsPerSecond: positive, errors: 0 },
      submit: { requestsPerSecond: positive, errors: 0 },
      getStatusRatio: positive,
    });
  });

  it('idle: measures memory and processor time of each process', async () => {
    const used = { processes: 1, rssMib: positive, pssMib: positive };
    expect(await benchFigures('idle')).toMatchObject({
      bench: 'idle',
      figures: { manager: used, agent: used, 'metadata server': used },
    });
  });

  it('refuses unknown arguments', async () => {
    await expect(runBench('nonsense')).rejects.toMatchObject({ code: 2 });
    for (const args of [
      ['orders', '--write'],
      ['tpch', '--write'],
      ['tpch', '--scale', '0'],
      ['tpcc', '--go-tpc', '.'],
    ])
      await expect(runBench(...args)).rejects.toMatchObject({ code: 2 });
    await expect(runBench('http', '--rounds', '0')).rejects.toMatchObject({
      code: 2,
    });
  });
});
