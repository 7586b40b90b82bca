# Alerts of Prometheus for a Millrace cluster. monitoring.md tells how to scrape it.
#
# Each rule looks at each job apart, so one Prometheus may watch several clusters. A rolling restart
# fires none of them.
groups:
  - name: millrace
    rules:
      - alert: MillraceNoController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers instead of one."
          description: Nothing is decided now, for example no new leaders. A majority of the
            controllers has to run and to reach each other.

      - alert: MillracePartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: Nobody can write to them or read from them. Start the brokers that have their
            replicas.

      - alert: MillraceWritesRefused
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} refuse writes with acks=all."
          description: They have fewer replicas in sync than min.insync.replicas.

      - alert: MillraceReplicasMissing
        expr: >
          sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
          unless sum by (job) (kafka_server_replicamanager_reassigningpartitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} miss replicas in sync."
          description: A broker is down, or it cannot keep up.

      - alert: MillraceBrokerDemoted
        expr: max by (job, broker) (max_over_time(millrace_broker_demoted[2m])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} of {{ $labels.job }} had to give up roles."
          description: It runs, but cannot commit as the others do. millrace doctor says why.

      - alert: MillraceTroubleLasts
        expr: sum by (job, kind) (min_over_time(millrace_troubles[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} have lasting errors of the kind {{ $labels.kind }}."
          description: millrace doctor names the nodes and the errors.

      - alert: MillraceSyncsSlow
        expr: histogram_quantile(0.5, rate(millrace_log_dir_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Most syncs in {{ $labels.dir }} of {{ $labels.instance }} take over 100 ms."
          description: Writes with acks=all wait for them. Check the disk and its load.

      - alert: MillraceJournalFailed
        expr: millrace_journal_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "The journal in {{ $labels.dir }} of {{ $labels.instance }} has failed."
          description: Each partition is synced by itself now. Check the disk, and restart the node.

      - alert: MillraceDiskFull
        expr: >
          (predict_linear(millrace_log_dir_free_bytes[1h], 6 * 3600) < 0
          and millrace_log_dir_free_bytes < 0.5 * millrace_log_dir_total_bytes)
          or millrace_log_dir_free_bytes < 0.1 * millrace_log_dir_total_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is full, or in six hours."
          description: "{{ $value | humanize1024 }}B are left. A full disk stops writes to its
            partitions."

      - alert: MillraceDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log folders of {{ $labels.instance }} have failed."
          description: The log of the node says which, and with which error.

      - alert: MillraceGroupBehind
        expr: max by (job, consumergroup) (kafka_consumergroup_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind."
          description: So old is the first record that the group has not committed.

      - alert: MillraceQueueBehind
        expr: >
          max by (job, group) (millrace_queue_oldest_age_seconds) > 300
          unless max by (job, group) (millrace_queue_paused) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} has a record that is {{ $value | humanizeDuration }} old."
          description: It is available or held. millrace why group says what it waits for.

      - alert: MillraceDeadLettersWait
        expr: sum by (job, group) (min_over_time(millrace_queue_archiving[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The dead letters of {{ $labels.group }} cannot be written."
          description: The records are kept until retention ends. millrace why group says why.

      - alert: MillraceQueueLosesRecords
        expr: >
          sum by (job) (
            increase(millrace_queue_records_total{event=~"dropped|discarded|compacted"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Records of a queue have ended without an accept or a dead letter.
          description: millrace events --kind queue names the group and the cause.

      - alert: MillraceGroupStuck
        expr: >
          sum by (job, consumergroup, topic) (kafka_consumergroup_lag_sum) > 0
          and sum by (job, consumergroup, topic) (kafka_consumergroup_current_offset_sum)
          == sum by (job, consumergroup, topic) (kafka_consumergroup_current_offset_sum offset 5m)
          unless max by (job, consumergroup, topic) (kafka_consumergroup_lag_seconds) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} does not go on in {{ $labels.topic }}."
          description: There are {{ $value }} records for it, and it commits nothing. If nobody
            needs the group any more, delete it.

      - alert: MillraceProduceSlow
        expr: >
          histogram_quantile(0.99, sum by (job, le)
          (rate(kafka_network_request_duration_seconds_bucket{request="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One write in 100 to {{ $labels.job }} takes {{ $value | humanizeDuration }}."

      - alert: MillraceUncleanElection
        expr: >
          sum by (job)
          (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Partitions of {{ $labels.job }} may have lost records that were committed.
          description: A replica leads that was not in sync.

      - alert: MillraceReplicasUnequal
        expr: millrace_partitions_with_unequal_replicas > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found {{ $value }} partitions with unequal replicas."
          description: Run millrace cluster verify. It names the replicas and the offsets.

      - alert: MillraceCertificateExpires
        expr: millrace_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in
            {{ $value | humanizeDuration }}."
          description: The node takes a new file without a restart.

      - alert: MillraceCertificateRefused
        expr: millrace_certificate_renewal_refused == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the renewed files of {{ $labels.listener }}."
          description: It still uses the old ones. millrace doctor and the node's log say why.

      - alert: MillraceClockDisagrees
        expr: millrace_clock_agrees == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No majority of the brokers agrees with the clock of {{ $labels.instance }}."
          description: The broker expires nothing, so disks fill. Check the time on all machines.

      - alert: MillraceStoreFails
        expr: millrace_tier_store_failing_seconds > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the store of tiered topics."
          description: Disks fill, and old records cannot be read. millrace doctor says why.

      - alert: MillraceUploadsFail
        expr: millrace_tier_failing_partitions > 0
          unless on (job, instance) millrace_tier_store_failing_seconds > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload or delete records of {{ $labels.topic }}."
          description: The store works for other partitions. The node's log says why.

      - alert: MillraceRestorePointOld
        expr: min by (job) (millrace_tier_restore_point_age_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The store has no recent restore point of {{ $labels.job }}."
          description: A restore from the store would lose more. The brokers' logs say why.

      - alert: MillraceMetadataLarge
        expr: millrace_metadata_bytes > 0.5 * millrace_metadata_bytes_max
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The metadata of {{ $labels.job }} has {{ $value | humanize1024 }}B."
          description: Delete groups, offsets and transactional ids that nobody needs. At the limit,
            new ones are refused, and new topics and partitions as well.

      - alert: MillraceMirrorStuck
        expr: >-
          max by (job, mirror) (millrace_mirror_problems > 0 or millrace_mirror_lag_seconds > 300
          or millrace_mirror_topics{state="stopped"} > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} cannot copy something, or is far behind."
          description: millrace why mirror says what holds it up.

      - alert: MillraceMirrorForgottenWriter
        expr: max by (job, mirror) (millrace_mirror_forgotten_records) > 0
        labels: {severity: critical}
        annotations:
          summary: "A producer still writes to the source of mirror {{ $labels.mirror }}."
          description: Its records do not arrive here. millrace mirror status names the topics.

      - alert: MillraceTargetDown
        expr: >-
          up == 0 and on (job, instance)
          (up{job=~"(.*[/-])?millrace.*"} or last_over_time(millrace_scrape_series[7d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
