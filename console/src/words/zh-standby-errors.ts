import type { standbyErrors } from '../../../src/base/core/errors/standby-errors.ts';

export const zhStandbyErrors: Readonly<
  Record<keyof typeof standbyErrors, readonly [meaning: string, hint: string]>
> = {
  pair_not_found: [
    '该集群不属于任何主备关系，或不属于请求所指的主备关系。',
    '查看现有的主备关系，或用 create_rcr 创建。',
  ],
  pair_unreachable: ['主备关系的另一方没有响应。', '检查另一站点的管理器，并确认本站点能够访问其 API 端口。'],
  pair_refused: [
    '另一方不认识该主备关系：它已删除该关系，或已重新安装。',
    '在本方也用 delete_rcr 结束该关系。',
  ],
  pair_invitation_refused: ['邀请已被使用、已过期或被改动。', '在主集群所在站点用 invite_rcr 生成新的邀请。'],
  pair_wrong_state: ['主备关系在当前状态下无法执行此操作。', '查看双方的角色和状态。'],
  standby_shard_lost: [
    '主集群某个分片的日志无法从备集群的现有状态衔接到当前。',
    '备集群会自动重新复制该分片。',
  ],
  standby_follower_replaced: ['向备集群应用更改的进程已被替换，不再做任何更改。', '管理器会自动移除它。'],
  cluster_in_pair: ['集群处于主备关系中时无法执行该任务。', '先用 delete_rcr 结束主备关系。'],
  cluster_is_standby: ['备集群的行、表和分片跟随其主集群。', '在主集群上执行该任务。'],
  standby_copy_failed: [
    '无法把主集群的分片复制到备集群。',
    '备集群的存储机器必须能够访问主集群所有存储节点的端口。',
  ],
  standby_copy_lost: [
    '存储节点在接管分片副本时因崩溃而中断。',
    '任务会重新获取副本。如果任务已失败，请重试。',
  ],
  no_room_for_standby: ['备集群的某台机器磁盘空间不足，放不下主集群的分片。', '请释放消息中所指目录的空间。'],
  switch_given_up: [
    '角色没有互换。主集群照常接受写入，没有任何丢失。',
    '消除消息中所指的原因，或用 allow_sw_delay 放宽时间。',
  ],
  standby_not_consistent: [
    '备集群正在复制中，会显示不完整的事务。',
    '等待备集群开始跟随。如果主集群已丢失，请从备份恢复。',
  ],
  standby_too_far: [
    '备集群已越过所请求的时刻，无法回退。',
    '指定更晚的时刻，或从备份恢复。只有延迟或已停止的备集群才会有意落后。',
  ],
  standby_drill_failed: [
    '演练发现主备切换未能兑现其保证。',
    '请勿依赖此备集群。在两个站点运行 kluster diagnostics 并报告故障。',
  ],
  standby_unsuited: [
    '该集群不能成为此主集群的备集群。没有任何更改。',
    '创建一个空集群，其分片数量和引擎版本与主集群相同。',
  ],
};
