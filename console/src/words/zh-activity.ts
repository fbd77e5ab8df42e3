import type { enActivity } from './en-activity.ts';

const locks: Readonly<Record<string, string>> = {
  'row lock': '行锁',
  'table lock': '表锁',
  'advisory lock': '咨询锁',
  'metadata lock': '元数据锁',
  'object lock': '对象锁',
  transaction: '事务',
  commit: '提交',
  replica: '副本',
  definitions: '定义更改',
  job: '任务',
};

const kinds: Readonly<Record<string, string>> = {
  worker: '后台进程',
  'prepared transaction': '预备事务',
  'MySQL client': 'MySQL 客户端',
  job: '任务',
  'lost session': '失联的会话',
  unknown: '未知',
};

/** The texts about statements and sessions of a cluster; part of `zh`. */
export const zhActivity: typeof enActivity = {
  activity: {
    incomplete: '此列表可能不完整',
    outdated: '这是上一次的结果，无法重新读取',
    database: '数据库',
    role: '角色',
    statement: '语句',
  },
  statements: {
    title: '所有计算节点的语句',
    period: '时间段',
    periods: { '15m': '15 分钟', '1h': '1 小时', '6h': '6 小时', '24h': '24 小时', '7d': '7 天' },
    search: '在语句中查找',
    sortBy: '排序依据',
    columns: {
      total: '总耗时',
      calls: '调用次数',
      p50: 'p50',
      p99: 'p99',
      max: '最慢',
      errors: '错误',
      rows: '行数',
      rows_read: '读取行数',
      round_trips: '往返次数',
    },
    legend:
      '行数：返回或更改的行。读取行数和往返次数：指在分片上；~ 表示根据部分调用估计。一半的调用耗时不超过 p50，99% 不超过 p99；两者都是估计值。',
    none: '该时间段内没有找到语句。',
    first: (count) => `前 ${String(count)} 条语句，还有更多。`,
    readsTooMuch: '读取远多于返回',
    readsAdvice: (read, rows) =>
      `每次调用在分片上读取约 ${read} 行，而返回或更改 ${rows} 行。请在执行计划中查找缺少的索引，或分片没有计算的条件。`,
    back: '← 所有语句',
    figures: '该时间段的数据',
    share: (percent) => `占所有语句的 ${percent}`,
    perCall: (count) => `每次调用 ${count}`,
    nodes: '计算节点',
    lastError: '最近的错误',
    plan: '执行计划',
    noPlan: '没有采集到这条语句的执行计划。',
    planOrigin: (duration, node) => `来自 ${node} 上一次耗时 ${duration} 的调用。`,
    example: '该次调用',
    hidden: '执行计划、示例和错误信息可能包含数据，因此需要 operator 角色。',
  },
  sessions: {
    waits: '锁等待',
    noWaits: '没有会话在等待锁。',
    title: '所有计算节点的会话',
    none: '没有会话正在运行语句或持有未结束的事务。',
    withIdle: (count) => `显示空闲会话（${String(count)}）`,
    first: (count) => `前 ${String(count)} 个会话，还有更多。`,
    session: '会话',
    name: (session) => `会话 ${String(session)}`,
    client: '客户端',
    state: '状态',
    actions: '操作',
    states: {
      active: '运行中',
      idle: '空闲',
      'idle in transaction': '事务中空闲',
      'idle in transaction (aborted)': '失败的事务中空闲',
    },
    waitsFor: (lock, object, place) =>
      `等待${object === null ? '' : ` ${object} 的`}${locks[lock] ?? ` ${lock}`}${place === null ? '' : `（${place}）`}`,
    kind: (kind) => kinds[kind] ?? kind,
    blocks: (count) => `阻塞 ${String(count)} 个`,
    lastStatement: '上一条语句',
    hidden:
      '您的角色是 viewer。会话的语句可能包含数据，因此查看语句、取消语句或终止会话都需要 operator 角色。',
    keep: '保持不变',
    signals: {
      cancel: {
        button: '取消',
        label: (session) => `取消会话 ${String(session)} 的语句`,
        effect: '确认时正在运行的语句将以错误结束。会话保持连接，其事务必须回滚。',
        confirm: '取消语句',
        done: (session) => `会话 ${String(session)} 的语句已取消。`,
        failed: '语句未被取消',
      },
      end: {
        button: '终止',
        label: (session) => `终止会话 ${String(session)}`,
        effect: '它的连接将被关闭，未结束的事务将回滚，持有的锁将被释放。',
        confirm: '终止会话',
        done: (session) => `会话 ${String(session)} 已终止。`,
        failed: '会话未被终止',
      },
    },
  },
};
