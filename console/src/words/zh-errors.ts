import type { ErrorName } from '../../../src/base/core/errors/catalogue.ts';
import { zhImportErrors } from './zh-import-errors.ts';
import { zhStandbyErrors } from './zh-standby-errors.ts';

/** Meaning and hint for each error. The message of the manager itself is shown beside them, in English. */
export const zhErrors: Readonly<Record<ErrorName, readonly [meaning: string, hint: string]>> = {
  ...zhImportErrors,
  ...zhStandbyErrors,
  bad_request: ['无法理解该请求。', '发送包含 job_type 和 paras 的 JSON 对象。'],
  body_too_large: ['请求体超过服务器接受的大小。', '发送更小的请求；上限为 1 MiB。'],
  unknown_job_type: ['任务类型不存在。', '此服务器的任务类型见 /api/openapi.json。'],
  not_built: ['此任务类型有文档，但当前版本尚未实现。', '当前版本的任务类型见 docs/reference/api.md。'],
  no_such_resource: ['服务器在此路径下没有内容。', '已有的路径见 /api/openapi.json。'],
  unauthorized: ['请求没有携带有效的凭据。', '用配置中的令牌登录，或使用 kluster console 输出的链接。'],
  too_many_attempts: [
    '此地址尝试了过多错误的令牌。',
    '等待消息中的时间过去，再使用有效的令牌。之前用过的有效令牌仍可使用。',
  ],
  forbidden_origin: ['其他来源的网页不得使用此服务器。', '从程序或此服务器提供的页面调用 API。'],
  tls_required: [
    '请求未加密，但 API 使用 HTTPS。',
    '使用消息中以 https 开头的地址。如果请求带有令牌，请更换该令牌，因为它可能已被他人读取。',
  ],
  certificate_refused: [
    '无法验证 API 的证书。',
    '在管理器所在机器上运行 kluster up 可显示指纹，用 --fingerprint 指定；或用 --ca 指定签发机构的证书。',
  ],
  configuration: ['配置文件或目录违反规则。', '修正消息中指出的内容。'],
  invalid_parameters: ['一个或多个参数违反规则。', '修正列出的每个参数后重新发送；没有任何更改。'],
  job_not_found: ['没有此编号的任务。', '在任务页面查看所有任务。'],
  job_not_cancellable: ['任务已结束，或已过可撤销的阶段。', '等待任务结束。'],
  job_not_retryable: ['只有失败的任务可以重新提交。', '等待任务结束，或提交新的请求。'],
  idempotency_conflict: ['此 Idempotency-Key 已用于另一个请求。', '为新请求使用新的键。'],
  job_cancelled: ['任务已取消，它创建的一切都已移除。', '需要时重新提交请求。'],
  admission_deadline: [
    '服务器没有及时回应对请求的检查。未创建任务。',
    '用 `kluster doctor` 查找被锁定的表和缓慢的服务器，然后重新发送请求。',
  ],
  step_deadline: ['某个步骤没有在期限内结束。', '查看该步骤的原因和所在机器的日志，然后重试任务。'],
  internal: ['服务器自身出错。', '查看管理器日志，并附上此时刻的日志行报告问题。'],
  not_leader: ['此管理器（已）不是领导者。', '在元数据表 cluster_mgr_nodes 中找到领导者并向它请求。'],
  stale_epoch: ['调用者代表的管理器任期已结束。', '无需处理：新的领导者会继续工作。'],
  agent_unreachable: ['机器的代理没有应答。', '在该机器上启动 kluster agent，并检查地址、端口和网络。'],
  agent_refused: ['机器的代理拒绝了请求或执行失败。', '查看消息中的原因和该机器上的代理日志。'],
  port_busy: ['机器上的端口已被占用。', '管理器会自动尝试其他端口；如果反复出现，请释放该端口。'],
  instance_not_found: ['机器上没有此实例。', '用 kluster status 列出机器的实例。'],
  instance_conflict: ['同名实例已存在，但规格不同。', '先移除旧实例。'],
  instance_start_failed: [
    '引擎进程启动后退出，或未能就绪。',
    '消息引用了其日志中的错误。除新建的服务器外，完整日志会保留。',
  ],
  engine_missing: [
    '机器上没有可用的 MySQL 或 PostgreSQL。',
    '在该机器上运行 kluster setup，或在代理配置中指明安装目录。',
  ],
  version_mismatch: [
    'MySQL 不支持这种版本组合。',
    '消息中列出了相关版本。在机器上运行 kluster setup --mysql VERSION，可在现有版本之外再安装一个版本。',
  ],
  cgroup_unavailable: [
    '机器没有可写的 cpu cgroup。',
    '以 root 在支持 cgroup cpu 控制器的内核上运行代理，或不指定 cpu_cores。',
  ],
  engine_sql: ['数据库服务器拒绝了语句，或无法连接。', '查看消息中服务器的错误。'],
  metadata: ['无法读写元数据库。', '检查元数据服务器是否运行，并查看其日志。'],
  machine_exists: ['该机器已登记为此类型。', '用 update_machine 更改，或先删除。'],
  machine_not_found: ['该机器没有登记为此类型。', '在机器页面查看所有机器。'],
  machine_in_use: ['机器上有集群的实例。', '先删除或迁移消息中列出的节点。'],
  agent_no_answer: ['机器的地址上没有代理应答。', '在该机器上启动 kluster agent，并检查地址、端口和网络。'],
  cluster_not_found: ['没有这个集群。', '在总览页面查看所有集群。'],
  shard_not_found: ['没有这个分片。', '在拓扑图上查看所有分片。'],
  storage_node_unsuited: [
    '存储节点不符合任务要求：不在该分片中，或是主节点。',
    '查看节点的角色后重新发送请求。',
  ],
  clone_refused: [
    '存储节点无法获得其分片的副本，因此任务没有开始替换它的数据。',
    '消除消息中所指的原因，然后重试任务。',
  ],
  no_clone_source: [
    '分片中没有可供克隆的节点。',
    '提高 allow_replica_delay，或将 allow_pull_from_master 设为 1。',
  ],
  transactions_not_saved: [
    '节点有主节点没有的事务，重建前无法保存。',
    '检查该节点；若要放弃这些事务，以 discard_unsaved 1 重新发送。',
  ],
  not_enough_storage_machines: [
    '运行中的存储机器容纳不下所需的节点。',
    '登记更多机器、释放容量或扩大端口范围；消息说明了哪里缺什么。',
  ],
  not_enough_computer_machines: [
    '运行中的计算机器容纳不下所需的计算节点。',
    '登记更多机器、释放容量或扩大端口范围；消息说明了哪里缺什么。',
  ],
  storage_install_failed: ['无法建立存储节点或分片的复制。', '查看失败步骤的原因，排除后重试任务。'],
  computer_install_failed: ['无法建立计算节点。', '查看失败步骤的原因，排除后重试任务。'],
  variable_read: ['无法读取变量。', '检查地址、端口和变量名。'],
  variable_write: ['无法设置变量。', '检查地址、端口、变量名和值。'],
  nodes_away: ['任务需要集群的所有节点，但有些节点未在运行。', '启动、重建或删除这些节点。'],
  instance_address_unknown: ['没有集群节点使用此地址和端口。', '在拓扑图上查看节点。'],
  resize_refused: ['节点无法以此规格运行。未做任何更改。', '选择更小的值，或为机器提供消息中所说的资源。'],
  update_refused: [
    '集群目前无法更新。未作任何更改。',
    '请排除消息中列出的原因，然后重新启动 update_cluster。',
  ],
  update_stopped: [
    '更新在一个无法工作的节点处停止。若尚未进行第一次主从切换，更新会被撤销。',
    'kluster status 显示各节点。所有节点正常后，请重新启动 update_cluster：它会继续更新版本不同的节点。',
  ],
  drain_refused: [
    '缺少该机器会使某些服务停止，因此它还不能关机。',
    '消除消息中列出的原因。使用 force 时，即使分片、集群或管理器会停止也会排空。',
  ],
  machine_not_returned: [
    '该机器的部分服务器不能正常工作，其余的正常。',
    '任务的备注列出了原因。消除原因后再次运行 kluster machine return。',
  ],
  replacement_refused: [
    '该机器上的内容无法全部在别处重建。未做任何更改。',
    '补充消息中指出的资源，例如一台机器（kluster machine invite --manager）。使用 partial 时，任务会重建能重建的部分。',
  ],
  machine_not_replaced: [
    '该机器的部分服务器未在别处重建。已重建的保留在新位置。',
    '任务的备注列出了原因。消除原因后再次运行 kluster machine replace，它会继续执行。',
  ],
  restart_refused: [
    '节点未被更改，因为其集群的其他节点不能正常工作。',
    'kluster status 显示各节点。所有节点正常后再次启动该任务。',
  ],
  switchover_refused: ['不能按要求更换主节点；它保持不变。', '查看消息中的原因。'],
  manager_unreachable: ['该地址上没有管理器应答。', '用 kluster up 或 kluster manager 启动它。'],
  no_installation: [
    '--home 或 KLUSTER_HOME 指定的目录中没有此用户可用的安装。',
    '更正目录，用 kluster up 创建安装，或用 --url 指定管理器。',
  ],
  usage: ['命令行违反规则。', '加上 --help 运行命令。'],
  interrupted: ['用户中断了命令。', '重新运行命令以继续；已提交的任务会继续执行。'],
  server_start_failed: [
    '此安装的一个服务器没有启动。',
    '查看消息中的日志行，排除原因后再次运行 kluster up。',
  ],
  already_running: ['此安装的服务器已在运行。', '直接使用，或先用 kluster down 停止。'],
  mirrors_incomplete: [
    '删除已被撤销的分片缺少镜像表的行。计算节点不会使用它。',
    '再次删除该分片。如有需要，请添加新的分片。',
  ],
  database_closed: [
    '旧版本的计算节点无法复制不允许连接的数据库中的镜像表。',
    '更新集群，或执行 ALTER DATABASE … ALLOW_CONNECTIONS true 并保持到任务结束。',
  ],
  shard_holds_tables: ['分片中仍有表。', '用 expand_cluster 把消息中列出的表移到其他分片，再删除分片。'],
  shard_keeps_old_tables: [
    '分片仍保留着已迁往其他分片的表的旧副本。',
    '若要立即结束回迁通道并放弃旧副本，请带 drop_old_tables 1 再次执行 delete_shard。已迁移的表不受影响。',
  ],
  cluster_has_definitions: ['集群不为空：其中已定义了数据库、表或角色。', '恢复到新的集群。'],
  definitions_not_applied: [
    '计算节点无法跟随集群的定义。',
    '排除消息中指出的原因。kluster.ddl_failure() 显示该定义，kluster.skip_ddl() 跳过它。',
  ],
  backup_storage_exists: ['已有同名的备份存储。', '选择其他名称，或用 update_backup_storage 更改。'],
  backup_storage_not_found: ['没有此名称的备份存储。', '用 get_backup_storage 列出所有备份存储。'],
  vault_unreachable: ['备份存储没有应答，或暂时无法服务。', '检查消息中存储的地址、网络和剩余空间。'],
  vault_refused: ['备份存储拒绝了请求。', '检查消息中存储的账户、路径和权限。'],
  backup_damaged: ['备份中的对象丢失，或与存入时不同。', '检查备份存储的磁盘，从其他备份恢复，并新建备份。'],
  backup_key_wrong: ['备份使用的加密密钥与给出的不同。', '给出为集群开启加密时显示的密钥。'],
  backup_storage_in_use: ['只要还有集群备份，就不能移除该存储。', '删除集群并等备份过期，或保留该存储。'],
  restore_time_unreachable: [
    '没有完整的二进制日志能从备份到达所需时间。',
    '选择消息所示缺口之前或之后的时间，并新建备份。',
  ],
  backup_too_new: [
    '备份来自比目标集群更新的 MySQL 版本。',
    '在该集群各机器上运行 kluster setup --mysql VERSION 安装较新版本，再运行 kluster update-cluster；或用该版本新建集群。',
  ],
  program_failed: ['复制表的程序因错误结束。', '消息中有其输出；排除原因后重新提交任务。'],
  tables_not_found: [
    '集群中没有这个名称的表。',
    '按 postgres_$$_public.orders 的格式书写，大小写须与数据库中一致。',
  ],
  restored_table_exists: ['恢复不会覆盖已有的表。', '用 new_db_table 指定其他名称，或重命名现有的表。'],
  restored_table_dropped: ['表在恢复结束前被删除。', '请重新恢复。任务在无法连接代理时会删除它的表。'],
  no_backup_storage: [
    '没有可以存放备份的地方。',
    '用 create_backup_storage 登记一个，例如另一块磁盘上的目录或 S3 存储桶。',
  ],
  backup_under_way: ['集群已在备份中。', '关注消息中的任务，或取消它。'],
  log_replay_failed: [
    '服务器无法执行从备份到所需时间的二进制日志。',
    '查看消息中的原因；选择更早的时间，或从其他备份恢复。',
  ],
  binary_log_unreadable: [
    '无法读取存储节点的二进制日志。',
    '查看消息中的日志；关闭 binlog_encryption 后或日志损坏时，新建完整备份。',
  ],
  copied_table_changed: ['复制行时，表被更改或删除。', '表定义确定后重新发送请求。'],
  copied_rows_refused: ['目标表不接受其中一些行。', '消息指出了拒绝它们的约束：更改约束或这些行。'],
  copied_rows_differ: ['复制后两个表中的行不一致。', '确保任务完成前没有其他人写入新表，然后重新发送请求。'],
  table_change_failed: [
    '作业所跟踪的 DDL 语句失败或已被取消，表保持原样。',
    '错误见该语句的客户端和计算节点的日志。请重新执行该语句。',
  ],
  no_room_for_indexes: [
    '磁盘空间不足，无法为重建索引复制表。表保持原样。',
    '释放磁盘空间，或将表迁移到其他分片。管理器会自动重试。',
  ],
  indexes_not_rebuilt: [
    '集群中仍有计算节点使用旧版扩展，索引保持原有形式。',
    '更新并重启所有计算节点（包括已停止的）。之后管理器会重建索引。',
  ],
  index_duplicates: [
    '有程序直接在分片上写入了违反唯一索引的行。其他差异均已修复。',
    '用 GROUP BY … HAVING count(*) > 1 找出这些行，删除或修改后重新发送请求。',
  ],
  copied_table_busy: ['表上的事务没有结束，无法停止写入。', '结束消息中列出的会话，或在较空闲时重新发送。'],
  operation_not_found: ['代理没有此键的操作。', '它已被删除或早已结束：重新开始。'],
  fleet_changed: [
    '预览该文件之后，集群发生了变化。',
    '请重新运行 `kluster apply`，不要使用 `kluster job retry`。它会显示新的差异，并完成剩余的更改。',
  ],
  variables_unreadable: [
    '只有集群的服务器知道其参数，而它们没有应答。',
    '启动或修复消息中提到的服务器（kluster status），然后重新导出。',
  ],
  nick_name_exists: ['另一个集群已使用此别名。', '选择其他集群没有使用的别名。'],
  leader_not_moved: [
    '不能按要求让该管理器成为领导者；一切保持不变。',
    '查看消息中的原因；kluster status 显示所有管理器。',
  ],
  manager_refused: ['另一个管理器拒绝了请求。', '查看消息中的原因和该管理器的日志。'],
  managers_unavailable: ['管理器之间现在无法达成一致。', '启动已停止的管理器。'],
  peer_refused: ['不能按要求更改管理器组；它保持不变。', '查看消息中的原因；kluster status 显示所有管理器。'],
  move_interrupted: ['表的复制无法继续，例如在故障切换之后；表留在原处。', '分片恢复健康后重新提交任务。'],
  moved_rows_differ: [
    '复制到另一个分片的表行不一致；表留在原处。',
    '重新提交任务。如果再次发生，请附上管理器和代理的日志报告问题。',
  ],
  moving_table_defined: [
    '表在复制到另一个分片时被更改、重命名或删除；表留在原处。',
    '定义完成后重新提交任务。',
  ],
  tables_in_use: [
    '只要有事务长时间使用这些表，就不能更换它们的分片。',
    '结束消息中列出的事务，或在较空闲时重新提交。',
  ],
  forbidden: [
    '令牌不允许此操作。',
    '使用具有消息中所示角色的令牌，或适用于更多集群的令牌；管理员可用 kluster token create 创建。',
  ],
  token_name_taken: ['已有同名的令牌。', '换一个名称，或先撤销旧令牌。'],
  token_not_found: ['没有此名称的令牌。', 'kluster token list 显示所有令牌，config.json 中的除外。'],
  backups_not_found: [
    '该存储中没有可用的备份，或缺少应有的备份。',
    '检查存储的地址、路径和备份密钥；find_backups 列出其中的内容。',
  ],
  no_room_for_restore: [
    '机器的可用磁盘空间不足，放不下恢复所需的旧元数据副本。',
    '请释放消息中所指目录的空间。',
  ],
  no_room_for_copy: [
    '机器的可用磁盘空间不足，无法创建备份开始时所需的数据副本。',
    '在消息所示目录腾出空间：副本与服务器的数据一样大。',
  ],
  no_room_for_trial: ['没有机器有足够的磁盘空间来试恢复备份。', '在消息所示目录腾出空间，或添加存储机器。'],
  service_failed: [
    '无法更改或启动 systemd 服务。',
    '查看消息中的原因；systemctl status 和安装目录中的日志有更多信息。',
  ],
  invitation_refused: ['邀请未被接受。', '在此安装的机器上用 kluster machine invite --manager 重新生成。'],
  alarm_not_sent: ['告警消息未能发送。', '请检查 set_alarm_target 中的地址；消息中有服务器及其回答。'],
  mysqld_exporter: ['没有提供存储节点的指标。', '查看消息中的原因；端口可能被其他程序占用。'],
  postgres_exporter: ['没有提供计算节点的指标。', '查看消息中的原因；端口可能被其他程序占用。'],
  prometheus_targets: [
    '无法写入 Prometheus 的目标列表。',
    '检查消息中的目录，或让 Prometheus 从管理器读取列表（docs/tasks/monitoring.md）。',
  ],
  statement_failed: ['数据库拒绝了该 SQL 语句。', '请修改语句；消息以 SQLSTATE 开头。'],
  extension_outdated: [
    '计算节点的扩展版本太旧，无法处理该请求。',
    '请更新这些机器上的 Kluster，并重启计算节点（docs/tasks/updates.md）。',
  ],
  statement_not_found: [
    '该时间段内没有运行过具有此 ID 的语句。',
    '请从语句列表中获取 ID，或选择更长的时间段。',
  ],
  session_not_found: ['该会话已不存在。', '请重新列出会话。'],
  transaction_over: ['该事务无法继续。', '请重新开始。出错后，或 60 秒内没有语句时，事务会被回滚。'],
};
