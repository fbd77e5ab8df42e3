import type { importErrors } from '../../../src/base/core/errors/import-errors.ts';

export const zhImportErrors: Readonly<
  Record<keyof typeof importErrors, readonly [meaning: string, hint: string]>
> = {
  import_source_unreachable: [
    '无法连接要导入的数据库。',
    '检查 URL 中的主机和端口，并确认 Kluster 的机器能够访问。',
  ],
  import_source_refused: [
    '要导入的数据库拒绝登录，或其证书未被接受。',
    '检查 URL 中的角色、数据库和 sslmode，以及密码、CA 证书和 pg_hba.conf。',
  ],
  import_obstacles: ['该数据库目前无法导入。没有任何更改。', '按消息处理每个障碍，然后重新检查。'],
  import_target_not_empty: [
    '集群中的目标数据库不为空。没有任何更改。',
    '指定一个新的数据库，或删除消息中列出的对象。',
  ],
  import_definition_refused: [
    '集群拒绝源数据库中的某个定义。',
    '取消导入，在源库修改该定义或将其排除，然后重新开始。',
  ],
  import_value_refused: ['集群无法存储源数据库中的某个值。', '在源库修改消息指出的值，取消导入后重新开始。'],
  import_source_changed: [
    '源库的定义发生了导入无法跟随的更改。',
    '如果导入已停止，请取消后重新开始；否则请撤销该更改，或稍后重试。',
  ],
  import_slot_lost: [
    '导入的复制槽已不存在，或其保留的 WAL 超过了上限。',
    '取消导入。提高复制槽上限后，或在源库写入较少时重新开始。',
  ],
  import_rows_unreadable: [
    '源库不允许导入读取或发布某个表的行。',
    '导入所用的角色必须拥有该表；如果强制启用了行级安全，还需要 BYPASSRLS。请取消导入并重新开始。',
  ],
  import_rows_differ: [
    '某个表在源库和集群中的行不同。',
    '不要切换。取消导入，并连同 kluster diagnostics 的输出报告此消息。',
  ],
  import_way_back_stopped: [
    '集群中的更改无法写入原数据库。集群不受影响。',
    '排除消息指出的原因。之后回流会继续，不会丢失数据。',
  ],
  import_way_back_ended: ['回流已结束，或已由另一个代理接管。', 'kluster import status 会显示导入的阶段。'],
  import_switch_gave_up: [
    '切换或回切未能在暂停时限内完成。写入仍在原来的一侧继续。',
    '结束消息中列出的事务，或等待延迟变小，然后重试。',
  ],
  import_not_flowing: [
    '另一方收不到变更，因此无法切换写入。写入保持原状。',
    '消除消息指出的原因后重新发送请求。',
  ],
  import_not_found: ['集群没有该导入。', 'kluster import status 会列出所有导入。'],
  import_wrong_phase: [
    '该请求不适用于导入的当前阶段。',
    'kluster import status 会显示当前阶段及可执行的操作。',
  ],
  import_under_way: ['正在向集群导入数据库，该任务无法运行。', '请先完成或取消导入。'],
};
