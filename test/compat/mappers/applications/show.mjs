const codeOf = (error) => (error.driverError ?? error.parent ?? error.cause ?? error).code ?? error.message;

/** Prints the result of a step, or the SQLSTATE of its error. Both servers must print the same. */
export async function show(name, step) {
  const outcome = await step().then(JSON.stringify, (error) => `failed: ${codeOf(error)}`);
  process.stdout.write(`${name} ${outcome}\n`);
}
