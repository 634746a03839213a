# SPDX-License-Identifier: Apache-2.0
# bash completion of leat: commands, options, and the logs of the node that --socket, --config or
# $LEAT_SOCKET names.
_leat_names() { # _leat_names log|topic|service WORD...: their names, from the node that the words name
  local kind=$1 node=() i
  shift
  for ((i = 1; i < $#; i++)); do
    case ${!i} in
      --socket | --config)
        local next=$((i + 1))
        [ "${!next}" != = ] || next=$((i + 2)) # --socket=PATH comes as three words
        node=("${!i}" "${!next}")
        ;;
    esac
  done
  timeout 2 "${1:-leat}" "$kind" ls --names "${node[@]}" 2>/dev/null
}

_leat() {
  local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} command at=1 place
  local common='--socket --config --json --help' options='' logs=false topics=false helps=false
  COMPREPLY=()
  while [ "$at" -lt "$COMP_CWORD" ]; do # what may stand before the command
    case ${COMP_WORDS[at]} in
      --socket | --config) [ "${COMP_WORDS[at + 1]}" != = ] || at=$((at + 1)); at=$((at + 2)) ;;
      --json) at=$((at + 1)) ;;
      help) helps=true at=$((at + 1)) ;;
      *) break ;;
    esac
  done
  command=${COMP_WORDS[at]-} place=$((at + 1))
  if [ "$COMP_CWORD" -eq "$at" ]; then
    mapfile -t COMPREPLY < <(compgen -W 'append tail tail-position fence lock txn log topic consumer group service node top health status session counters transfer
      amnesia damage backup restore standby cert config doctor format recover inspect verify replica cluster help version --help --version --socket --config --json' -- "$word")
    return
  fi
  if [ "$command" = log ] || [ "$command" = session ] || [ "$command" = replica ] || [ "$command" = cluster ] ||
    [ "$command" = node ] || [ "$command" = cert ] || [ "$command" = config ] || [ "$command" = topic ] || [ "$command" = consumer ] ||
    [ "$command" = group ] || [ "$command" = service ] || [ "$command" = standby ]; then
    if [ "$COMP_CWORD" -eq "$place" ]; then
      local words='ls close'
      [ "$command" = session ] || words='create ls info configure allow trim move new-history rm'
      [ "$command" != replica ] || words='export rebuild'
      [ "$command" != cluster ] || words='up status stop kill start add remove replace down'
      [ "$command" != topic ] || words='create ls info grow compact configure allow rm'
      [ "$command" != group ] || words='ls reset rm'
      [ "$command" != service ] || words='create ls info call query events history sessions close configure allow snapshot discard skip upgrade resume replay rm'
      [ "$command" != consumer ] || words='ls rm'
      [ "$command" != standby ] || words='serve follow status promote'
      [ "$command" != config ] || words=init
      [ "$command" != cert ] || words='init issue ls revoke'
      [ "$command" != node ] || words='ls add replace remove cancel wait drain prefer upgrade'
      mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
      return
    fi
    command="$command ${COMP_WORDS[place]}" place=$((place + 1))
  fi
  $helps && return
  case $command in
    append) options='--log --ack --lines --length-prefix --from-json --raw --size --batch --if-offset --writer-epoch --timeout
      --in-flight --quiet --topic --key --key-separator --header --null --create-time' ;;
    tail) options='--log --from --last --count --follow --level --raw --lines --length-prefix --topic --consumer
      --group --lease --bookmark --null --key-separator --values-only' logs=true ;;
    tail-position) options=--level logs=true ;;
    lock) options='--server --lease --wait --user --tls --tls-ca --allow-insecure' ;;
    fence) options=--timeout logs=true ;;
    'log create' | 'log add' | 'log new') options='--replicas --sparse --segment --arena --largest-entry --replicated --retention-bytes --retention-age --local-bytes --allow --timeout' ;;
    'log ls' | 'log list' | logs | ls) options=--names ;;
    'log info' | 'log show' | 'log describe') logs=true ;;
    'log configure' | 'log set' | 'log config') options='--retention-bytes --retention-age --local-bytes --force' logs=true ;;
    'log allow') logs=true ;;
    'log trim') options='--position --offset --keep-bytes --force' logs=true ;;
    'log rm' | 'log delete' | 'log remove') options='--yes --force' logs=true ;;
    'topic create') options='--partitions --replicas --local-bytes --segment --arena --largest-entry --replicated --retention-bytes
      --retention-age --allow --timeout --compact --compact-lag --compact-within --tombstone-age' ;;
    'topic grow') options='--partitions --timeout' topics=true ;;
    'topic compact') options='--accept-loss --memory --rate --timeout --quiet' topics=true ;;
    'group ls' | groups) options='--topic --partitions' ;;
    'group reset') options='--topic --to' ;;
    'group rm') options='--topic --force' ;;
    'log new-history') options=--all logs=true ;;
    'topic ls' | topics) options=--names ;;
    'topic info' | 'topic allow') topics=true ;;
    'topic configure') options='--retention-bytes --retention-age --compact-lag --compact-within --local-bytes --tombstone-age' topics=true ;;
    'topic rm') options=--yes topics=true ;;
    'consumer ls' | consumers) options='--topic --log --partitions' ;;
    'consumer rm') options='--topic --log' ;;
    'service create') options='--replicas --segment --arena --allow --timeout
      --retention-bytes --retention-age --snapshot-bytes --snapshot-age --output-retention-bytes --output-retention-age --size-limit' ;;
    'service configure') options='--retention-bytes --retention-age --snapshot-bytes --snapshot-age --output-retention-bytes --output-retention-age --size-limit' ;;
    'service ls' | services) options=--names ;;
    'service call' | 'service query') options='--raw --timeout --gateways --user --password-file --ca-file --tls' ;;
    'service events') options='--from --bookmark --follow --count' ;;
    'service history') options='--last --follow --from --to --count --user --session --match --rejected' ;;
    'service discard' | 'service sessions' | 'service close') options=--timeout ;;
    'service snapshot') options='--force --timeout' ;;
    'service skip') options='--timer --session --command --timeout' ;;
    'service upgrade') options='--force --timeout' ;;
    'service resume') options='--accept-loss --timeout' ;;
    'service replay') options='--backup --key-file --from-snapshot --history --last --count --from --to --user --session --match --rejected' ;;
    'service rm') options=--yes ;;
    txn) options='--if-offset --timeout --quiet' ;;
    'log move') options='--to --from --cancel --unpin --fewer-replicas --no-wait --timeout' logs=true ;;
    'node add') options='--client --rack --id' ;;
    'node replace') options='--rack --id' ;;
    'node remove' | 'node rm') options='--fewer-replicas --no-wait --timeout' ;;
    'node drain') options='--end --no-wait --timeout' ;;
    'node prefer') options='--rack --end' ;;
    'node wait') options=--timeout ;;
    top) options='--listen --interval --standby' ;;
    status) options='--log --watch' logs=true ;;
    'session ls' | 'session list' | sessions) options=--log logs=true ;;
    'session close') options=--log ;;
    counters) options=--all ;;
    transfer) options=--to logs=true ;;
    amnesia | damage) place=$((place + 1)) logs=true ;;
    'cluster up') options='--dir --nodes --net --replicated --encrypt --standby --sql --kv --kafka --grpc --sql-port --kv-port --kafka-port --grpc-port --no-start --timeout' common='--json --help' ;;
    'cluster add') options='--client --dir --rack --timeout' common='--json --help' ;;
    'cluster replace') options='--dir --rack --timeout' common='--json --help' ;;
    'cluster start') options='--dir --timeout' common='--json --help' ;;
    'cluster remove') options='--dir --fewer-replicas --timeout' common='--json --help' ;;
    'cluster down') options='--dir --purge' common='--json --help' ;;
    cluster\ *) options=--dir common='--json --help' ;;
    format) options='--config --join' common='--json --help' ;;
    'cert init') options='--dir --cluster --config' common='--json --help' ;;
    'cert issue') options='--dir --ca --ca-key --serial --cluster --config' common='--json --help' ;;
    'cert ls') options='--dir' ;;
    'cert revoke') options='--serial' ;;
    'config init')
      options='--hosts --dir --net --interface --racks --mtu --cores --data-dir --metrics --no-encrypt' common='--json --help' ;;
    health) options=--strict ;;
    doctor) options='--config --link --seconds --timeout' common='--json --help' ;;
    backup) options='--log --topic --database --service --verify --key-file --max-pause' ;;
    restore) options='--log --topic --database --service --run --until --replicas --arena --no-retention --apply-retention --key-file' ;;
    'standby serve') options='--config --listen --allow --pause --max-pause --metrics' common='--json --help' ;;
    'standby follow') options='--config --from --dir --interval --listen --allow --metrics' common='--json --help' ;;
    'standby status') options='--config --dir --wait --timeout' common='--json --help' ;;
    'standby promote') options='--config --main-is-off --from --drill --dir --accept-damage' common='--json --help' ;;
    recover) options='--config --lost --report --dry-run --yes --accept-splits' common='--json --help' ;;
    inspect) options='--identity --logs --votes --journal --segments --frames' common='--json --help' ;;
    'replica export') options='--from --length-prefix --values-only' common='--json --help' ;;
    'replica rebuild') common='--json --help' ;;
    verify) options='--log --digest --begin --end --transactions' common='--json --help' ;;
  esac
  case $previous in
    --log) mapfile -t COMPREPLY < <(compgen -W "$(_leat_names log "${COMP_WORDS[@]}")" -- "$word"); return ;;
    --topic) mapfile -t COMPREPLY < <(compgen -W "$(_leat_names topic "${COMP_WORDS[@]}")" -- "$word"); return ;;
    --service) mapfile -t COMPREPLY < <(compgen -W "$(_leat_names service "${COMP_WORDS[@]}")" -- "$word"); return ;;
    --consumer | --group | --null | --create-time | --key | --key-separator | --header | --if-offset) return ;;
    --ack | --level) mapfile -t COMPREPLY < <(compgen -W 'durable replicated' -- "$word"); return ;;
    --replicas) mapfile -t COMPREPLY < <(compgen -W '1 3 5 7' -- "$word"); return ;;
    --to | --rack | --id | --join) return ;;
    --from) [[ $command != 'log move' && $command != standby\ * ]] || return
      mapfile -t COMPREPLY < <(compgen -W 'start end today yesterday -10m -1h' -- "$word"); return ;;
    --net) mapfile -t COMPREPLY < <(compgen -W 'memif udp' -- "$word"); return ;;
    --nodes) mapfile -t COMPREPLY < <(compgen -W '1 3 5 7' -- "$word"); return ;;
    --dir) mapfile -t COMPREPLY < <(compgen -d -- "$word"); return ;;
    -n | --last | --count | --timeout | --size | --segment | --arena | --largest-entry | --retention-* | --keep-bytes) return ;;
    --socket | --config) mapfile -t COMPREPLY < <(compgen -f -- "$word"); return ;;
  esac
  if [[ $word == -* ]]; then
    mapfile -t COMPREPLY < <(compgen -W "$options $common" -- "$word")
  elif [[ $command = amnesia || $command = damage ]] && [ "$COMP_CWORD" -eq $((at + 1)) ]; then
    mapfile -t COMPREPLY < <(compgen -W accept -- "$word")
  elif $logs && [ "$COMP_CWORD" -eq "$place" ]; then
    mapfile -t COMPREPLY < <(compgen -W "$(_leat_names log "${COMP_WORDS[@]}")" -- "$word")
  elif [[ $command = service\ * ]] && [ "$COMP_CWORD" -eq "$place" ]; then
    mapfile -t COMPREPLY < <(compgen -W "$(_leat_names service "${COMP_WORDS[@]}")" -- "$word")
  elif $topics && [ "$COMP_CWORD" -eq "$place" ]; then
    mapfile -t COMPREPLY < <(compgen -W "$(_leat_names topic "${COMP_WORDS[@]}")" -- "$word")
  elif [ "$command" = txn ] && [ "$COMP_CWORD" -eq "$place" ]; then
    mapfile -t COMPREPLY < <(compgen -f -W ls -- "$word")
  else
    mapfile -t COMPREPLY < <(compgen -f -- "$word")
  fi
}
complete -o filenames -F _leat leat
