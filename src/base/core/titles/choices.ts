import type { Title, TitleLanguage } from './title.ts';

/** The values of parameters with a fixed set of them. A key is `value`, or `parameter.value` for a special meaning. */
const choiceTitles: Readonly<Record<string, Title>> = {
  storage: ['Storage', '存储'],
  computer: ['Compute', '计算'],
  running: ['Takes new nodes', '接收新节点'],
  idle: ['Takes no new nodes', '不接收新节点'],
  dead: ['Given up', '已放弃'],
  stop_rcr: ['Stop applying changes', '停止应用变更'],
  start_rcr: ['Apply changes again', '继续应用变更'],
  modify_sync_delay: ['Set the delay', '设置延迟'],
  no_rep: ['No replicas', '无副本'],
  rbr: ['Semi-synchronous replication', '半同步复制'],
  mgr: ['Group replication', '组复制'],
  quota: ['Hard limit', '硬性上限'],
  share: ['Weight', '权重'],
  ON: ['On', '开启'],
  OFF: ['Off', '关闭'],
  integer: ['Whole number', '整数'],
  int: ['Whole number (other spelling)', '整数（另一种写法）'],
  string: ['Text', '文本'],
  mysql: ['MySQL', 'MySQL'],
  pg: ['PostgreSQL', 'PostgreSQL'],
  postgres: ['PostgreSQL', 'PostgreSQL'],
  start: ['Start', '启动'],
  stop: ['Stop', '停止'],
  restart: ['Restart', '重启'],
  HDFS: ['HDFS', 'HDFS'],
  S3: ['S3', 'S3'],
  CEPH: ['Ceph', 'Ceph'],
  SSH: ['SSH', 'SSH'],
  LOCAL: ['Directory', '目录'],
  EBS: ['EBS volume', 'EBS 卷'],
  OTHER: ['Other mounted file system', '其他已挂载的文件系统'],
  table: ['Table', '表'],
  schema: ['Schema', '模式'],
  db: ['Database', '数据库'],
  top_size: ['Largest first', '最大的优先'],
  top_hit: ['Most used first', '最常用的优先'],
  size: ['Size', '大小'],
  accesses: ['Accesses', '访问量'],
  transfer_leader: ['Change the leader', '更换领导者'],
  add_peer: ['Add a manager', '添加管理器'],
  remove_peer: ['Remove a manager', '移除管理器'],
  FATAL: ['Critical', '严重'],
  ERROR: ['Error', '错误'],
  WARNING: ['Warning', '警告'],
  'type.1': ['Suspend failover', '暂停故障切换'],
};

export const findChoiceTitle = (parameter: string, value: string): Title | undefined =>
  choiceTitles[`${parameter}.${value}`] ??
  (Object.hasOwn(choiceTitles, value) ? choiceTitles[value] : undefined);

export const choiceTitle = (parameter: string, value: string, language: TitleLanguage): string =>
  findChoiceTitle(parameter, value)?.[language === 'zh' ? 1 : 0] ?? value;
