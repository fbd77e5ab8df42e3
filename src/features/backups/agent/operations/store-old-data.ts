import Type from 'typebox';
import { BackupPlace } from '../../core/operations.ts';
import { instanceId } from '../../../../base/core/ids.ts';
import { oldDataImage } from '../../core/old-data.ts';
import { storeImage } from '../../vault/image/store-image.ts';
import { withBackupPlace } from './backup-place.ts';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { imageFiles } from './image-files.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';

/**
 * Stops a storage node and stores its files before they are deleted. The files are not read by a server, because a
 * node is often replaced because its server cannot start.
 */
export const storeOldDataOperation = defineOperation({
  name: 'store-old-data',
  request: Type.Object({ instanceId: Type.String(), place: BackupPlace }),
  subject: (request) => request.instanceId,
  async run({ signal, instances, secret, report }, { instanceId: id, place }) {
    const instance = instances.find(instanceId(id));
    const copies = copiesOf(instances, id);
    const { engineVersion } = await instance.stop('fast');
    return withBackupPlace(place, secret, async (opened) => {
      const order = {
        id: oldDataImage,
        files: imageFiles(() => copies.files()),
        facts: { version: engineVersion, takenAt: new Date().toISOString(), gtids: '' },
        report: (done: number, total: number) => {
          report({ doing: 'storing', done, total });
        },
      };
      const { bytes } = await storeImage(opened, order, signal);
      return { bytes };
    });
  },
});
