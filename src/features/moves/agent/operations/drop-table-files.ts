import Type from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { tableFilesOf } from '../../../../agent/instances/table-files-of.ts';

/** Deletes copied table files that the server has not imported, or no longer needs after the import. */
export const dropTableFilesOperation = defineOperation({
  name: 'drop-table-files',
  request: Type.Object({ instanceId: Type.String(), files: Type.Array(Type.String({ maxLength: 1000 })) }),
  subject: (request) => `tables of ${request.instanceId}`,
  async run({ instances }, { instanceId, files }) {
    await tableFilesOf(instances, instanceId).remove(files);
    return null;
  },
});
