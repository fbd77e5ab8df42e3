/** Prints the result of a step, or the SQLSTATE of its error. Both servers must print the same. */
export async function show(name, step) {
  try {
    console.log(name, JSON.stringify(await step()));
  } catch (error) {
    console.log(name, 'failed:', (error.driverError ?? error.parent ?? error.cause ?? error).code ?? error.message);
  }
}
