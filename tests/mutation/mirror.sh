#!/usr/bin/env bash
# Puts bugs into the protocol of mirrored volumes, one at a time: its simulator must find each. A bug also
# fails if its original line has changed, so the list stays valid.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
protocol=mirror/protocol
points=mirror/points
sets=mirror/state/set.c
failed=0

compile() { cc -std=c23 -O1 -w -D_GNU_SOURCE "$checks" -I. -x c -c - -o "$work/${1//\//_}.o"; } # FILE <TEXT
compile_all() {
    for file in "$protocol"/*.c "$points"/*.c "$sets" mirror/state/points_command.c node/shared/object/volume_{mirror,points}.c \
        chaos/sim/mirror/*.c chaos/sim/{program,trace}.c; do
        compile "$file" <"./$file"
    done
}
checks=-USHOAL_DCHECK
compile_all

link() { # PROGRAM
    # shellcheck disable=SC2046
    cc -o "$work/$1" "$work"/*.o "${SHOAL_BUILD:-build/ci}/libshoal_base.a" \
        $(pkg-config --libs msgpack 2>/dev/null || pkg-config --libs msgpack-c) -ljansson -lsodium -lm
}
link unchanged

link_with_bug() { # FILE OLD NEW
    local text
    text=$(<"$1")
    mv "$work/${1//\//_}.o" "$work/sound"
    compile "$1" <<<"${text/"$2"/"$3"}"
    link sim
    mv "$work/sound" "$work/${1//\//_}.o"
}

plant() { # MEANING FILE OLD NEW
    local found
    link_with_bug "${@:2}"
    found=$("$work/sim" --once --count 1000 | grep FAILED || true)
    if [[ $(<"$2") != *"$3"* || -z $found ]]; then
        found="NOT NOTICED" failed=1
    elif ! "$work/unchanged" --once --seed "$(cut -d ' ' -f 2 <<<"$found")" >/dev/null; then
        found="FAILS WITHOUT THE BUG TOO: $found" failed=1
    fi
    echo "$1: $found"
}

plant 'a write needs no space' $protocol/thin.c '    if (thin_is_allocated(r, e->message.at, e->message.data.len))' '    if (true)'
plant 'a hole keeps its space' $protocol/thin.c 'clear_bit(r->thin.allocated, i);' ';'
plant 'space is allocated under a hole' $protocol/thin.c 'if (queue_has_hole(r, from, (size_t)(to - from)))' 'if (false)'
plant 'a hole overtakes an allocation' $protocol/thin.c 'return !t->allocation.is_running;' 'return true;'
plant 'a refusal counts as space' $protocol/thin.c 'if (err == -ENOSPC || !replica_check(r, err))' 'if (err != -ENOSPC && !replica_check(r, err))'
plant 'a written extent stays unused' $protocol/thin.c 'set_bit(r->cfg.used, i);' ';'
plant 'no flush at the mirror' $protocol/mirror.c 'replica_begin_sync(r);' ''
plant 'no check of the epoch' $protocol/replica.c 'be_get(hello, 8) != s->epoch' 'be_get(hello, 8) == UINT64_MAX'
plant 'failover to a copy outside the set' $sets $'if (!s->is_in_sync)\n        return false;\n    s->holder' 's->holder'
plant 'a wish counts for any version' $sets 'holder->set.version != s->version' 'holder->set.epoch != s->epoch'
plant 'no wait for a mirror that was offered' $protocol/holder.c \
    'r->has_mirror_left || !holder_may_count_mirror(r)' 'r->has_mirror_left || !r->cfg.state.set.is_in_sync'
plant 'a mark is not saved' $protocol/bits.c 'return are_durable;' 'return are_durable || which == BITMAP_MARKS;'
plant 'no wait for a spare that was offered' $protocol/spare.c '|| r->spare.offered_in == s->version' ''
plant 'no wait for a spare in sync' $protocol/spare.c 'return s->common;' 'return UINT64_MAX;'
plant 'a spare gets only the marked extents' $protocol/compare.c 's != &r->session || has_bit' 'has_bit'
plant 'a mirror outside the list becomes a spare in it' $sets $'s->is_spare_in_sync = s->is_in_sync;' 's->is_spare_in_sync = true;'
plant 'flushes wait for a forgotten spare' $protocol/holder.c 'r->spare.is_forgotten && spare_may_count(r)' 'false'
plant 'copies part as equal with writes under way' $protocol/parting.c 's->write_count, 8' '0, 8'
plant 'a former holder hides its writes since the parting' $protocol/parting.c '&& !r->parting.has_written_since' ''
plant "the holder's marks are ignored" $protocol/holder.c 'r->to_compare[i] |= marks[i];' ';'
plant 'a new mirror gets only the marked extents' $protocol/replica.c 'if (mirror_copy_is_made(' 'if (0 && ('
plant 'a failed sync counts' $protocol/replica.c $'replica_synced(struct replica *r, int err)\n{' \
    'replica_synced(struct replica *r, int err) { err = 0;'

plant 'a holder on an old disk serves' $protocol/generation.c 'heard_by_peer <= next.shared_generation' 'true'
plant 'a mirror on an old disk gets only the marked extents' $protocol/generation.c 'if (shared >= g->heard)' 'if (true)'


plant 'a wrong checksum is ignored' $protocol/checksums.c 'checksum_of(r, sector) == entry_at(r, i)' 'true'
plant 'checksums are never synced' $protocol/replica.c 'queue_sync(r, with_checksums)' 'queue_sync(r, false)'
plant 'a tombstone is read as data' $protocol/checksums.c '!is_tombstone(r, offset, sector) &&' ''
plant 'a crash gives a lost sector a new checksum' $protocol/checksums.c 'is_lost = mirror_losses_have(' 'is_lost = false && mirror_losses_have('
plant 'a loss is saved before its checksum' $protocol/checksums.c 'r->cfg.io->save_checksums(r->cfg.ctx)' '0'
plant 'a read fails while the mirror reboots' $protocol/repair.c 'r->now - p->mirror_seen_at < REBOOT_NS' 'false'
plant 'a repair is not read back' $protocol/substitutes.c 's->is_refused = memcmp(' 's->is_refused = false && memcmp('
plant 'a repaired sector gets no substitute' $protocol/repair.c 'substitutes_add(r, offset, sector);' ''
plant 'a block counts as mended once it is sent' $protocol/compare.c 'count_unmended(r, x, m->value)' 'count_unmended(r, x, 0)'
plant 'a comparison sends a damaged block' $protocol/compare.c 'damaged & ~x->unrepaired' '0'

plant 'a mirror leaves without a record' $protocol/mirror.c 'if (!record_being_behind(r))' 'if (false)'
plant 'a new mirror makes a holder forget that it is behind' $protocol/replica.c 'command->chosen_in != 0' 'false'
plant 'flushes wait for a mirror that has left' $protocol/holder.c 'r->has_mirror_left = true;' ''
plant 'flushes never wait again for a mirror that had left' $protocol/compare.c 'r->has_mirror_left = false;' ''

plant 'overlapping writes are under way together' $protocol/queue.c 'return overlap(a, b) &&' 'return a->state != b->state && overlap(a, b) &&'
plant 'a read overtakes a write' $protocol/queue.c 'return overlap(a, b) &&' 'return a->state == b->state && overlap(a, b) &&'
plant 'a joined write overtakes another' $protocol/queue.c $'list_remove(&last->link);\n    enqueue(&r->queue, last);' ''
plant 'a sync overtakes the writes before it' $protocol/queue.c ' && q->writes_before_sync == 0' ''
plant 'one durable write replaces the sync of earlier ones' $protocol/queue.c 'q->is_image_synced = false;' ''
plant 'a load misses the writes that waited for it' $protocol/queue.c 'copy_overlap(b, later);' ';'
plant 'a load misses later writes' $protocol/queue.c 'copy_overlap(BUFFER_AT(it), b);' ';'
plant 'a flush covers writes that wait in the backlog' $protocol/holder.c 'r->covered = r->applied;' 'r->covered = r->accepted;'
plant 'a write is acknowledged with an earlier flush' $protocol/holder.c '.flush <= r->flushed' '.flush <= r->flushed + 1'
plant 'a flush overtakes the backlog of the mirror' $protocol/mirror.c 'if (m->kind != MESSAGE_BEHIND)' \
    'if (m->kind == MESSAGE_FLUSH) return mirror_apply(r, &(struct entry){ *m }); if (m->kind != MESSAGE_BEHIND)'
plant 'a cleared bit still counts as saved' $protocol/bits.c 'b->durable[i] &= b->saving[i];' ''

plant 'a write overtakes its record' $points/syncs.c 's->begun + (l->first_unsynced != 0)' 's->begun'
plant 'a write overtakes the sync of records' $points/syncs.c 'l->syncs.ended >= hold' 'l->syncs.begun >= hold'
plant 'data is saved as zeros' $protocol/saving.c 'from == end || is_surely_blank(r, from, end)' 'true'
plant 'a sync of the files alone confirms a point' $points/syncs.c 'MIN(l->syncs.newest_synced, l->newest_on_image)' 'l->syncs.newest_synced'
plant 'a point is confirmed before the image is synced' $points/log.c '.epoch = epoch,' '.epoch = epoch, .is_confirmed = true,'
plant "a new file's name is not synced" $points/log.c 'l->has_unsynced_names = true;' ''
plant 'a dropped point may come back' $points/log.c 'l->has_unsynced_removals = true;' ''
plant 'a record that does not fit is left out' $points/log.c $'writer.file);\n    if (rc < 0)' $'writer.file);\n    if (false)'
plant 'a restart trusts the page cache' $points/recover.c $'cache. */\n    if (l->error == 0)' $'cache. */\n    if (false)'
plant 'a merged point is removed before the header that skips it is synced' $points/job.c '(j->kind == JOB_MERGE ? merge_commit_header : fetch_commit_header)(l);' \
    'j->kind == JOB_MERGE ? (merge_commit_header(l), j->kind == JOB_MERGE ? merge_finish(l) : (void)0) : fetch_commit_header(l);'
plant 'a merge trusts the sectors of another file' $points/merge.c 'l->seen.of_file == first->number' 'l->seen.of_file != 0'
plant 'a marked point is merged away' $points/retention.c 'return !p->is_precious && !p->lacks_past' 'return !p->lacks_past'
plant 'pressure drops the oldest point' $points/retention.c 'if (victim == NULL && l->all.count > l->all.cap / 4 * 3)' 'if (l->all.count > l->all.cap / 4 * 3) return drop_oldest(l); if (false)'
plant 'a fetched point does not lack its own past' $points/transfer.c 'j->draft.lacks_past = is_needed;' 'j->draft.lacks_past = false, j->draft.is_compared = true;'
plant 'what a low disk has cost is not fetched again' $points/lacks.c 'p->is_compared ||' 'true ||'
plant 'a rewind without an undo keeps the later points' $points/forgo.c 'p->is_confirmed = p->is_marked = false;' ''
plant 'only the first file of a point is sent' $points/transfer.c ' && r->point.next != l->sending.last' ' && false'
plant 'each step of the clock is followed at once' $protocol/points.c 'p->follows_wall_clock ? 0 : patience' '0'
plant 'a step of the clock counts as age' $points/retention.c 'p->is_unmeasured || to < from' 'to < from'
plant 'a mirror takes a point while it catches up' $protocol/points.c '(flags & POINT_IS_PRESENT) == 0' 'false'
plant 'a write does not look at the clock' $protocol/points.c $'r->points.written_at = now;\n' ''

# The simulator's rules have found the bugs above. Each of the following must trip a certain assertion.
checks=-DSHOAL_DCHECK
compile_all
ulimit -c 0

trips() { # PART-OF-ITS-MESSAGE FILE OLD NEW
    local found
    link_with_bug "${@:2}"
    found=$("$work/sim" --once --count 1000 2>&1 || true)
    if [[ $(<"$2") != *"$3"* ]] || ! grep -F -- "$1" <<<"$found" | grep '<stdin>'; then
        echo "$1: NOT NOTICED: $found"
        failed=1
    fi
}

trips 'p->number < p[1].number' $points/log.c 'l->last_number = p.number;' ''
trips 'p->next > p->number' $points/log.c 'previous->next = p.number;' ''
trips 'l->writer.file == newest->number' $points/log.c 'writer_reset(l, &l->writer, p.number);' ''
trips 's->begun == s->ended' $points/syncs.c 's->begun++;' ''
trips 'log_find_number(l, j->subject)' $points/merge.c 'l->job.kind = JOB_NONE;' ''
trips '== (j->kind == JOB_MERGE)' $points/lacks.c 'return p->number - 1 != (p == l->all.items ? 0 : p[-1].number);' 'return p->number > 1;'
trips '!is_needed_by_older' $points/merge.c 'first->next = victim->next;' ''
trips 'has_successor' $points/log.c 'l->has_unsynced_removals = false;' ''
trips 'covered.count == 0' $points/log.c $'forgo_end(l);\n    l->last_number' 'l->last_number'
trips 'rc == 0 && l->first_unsynced' $points/log.c 'note_unsynced(l, l->writer.file);' ''
trips 's->awaited > s->begun' $points/syncs.c 's->begun + (l->first_unsynced != 0)' 's->begun'
trips '<= l->newest_on_image' $points/syncs.c 'MIN(l->syncs.newest_synced, l->newest_on_image)' 'l->syncs.newest_synced'
trips 'draft.synced_len ==' $points/merge.c 'j->stage++;' 'if (++j->stage == STAGE_SYNCING_RECORDS) merge_commit_header(l);'
trips '== STAGE_SYNCING_HEADER' $points/job.c '? merge_commit_header :' '? merge_finish :'
trips '== STAGE_SYNCING_RECORDS' $points/transfer.c 'j->stage = STAGE_SYNCING_RECORDS;' 'fetch_commit_header(l);'
trips 'count_blockers' $protocol/queue.c ' && b->blockers == 0' ''
trips 'point_log_has_synced' $protocol/queue.c '(b->hold == 0 ||' '(true ||'
trips '== unwritten' $protocol/queue.c 'q->unwritten -= b->len;' ''
trips '== before_sync' $protocol/queue.c 'q->writes_before_sync -= b->is_before_sync;' ''
trips 'q->sync.is_running' $protocol/queue.c ' && q->writes_before_sync == 0' ''
trips 'r->disk_error < 0' $protocol/replica.c $'= err;\n        replica_stop_serving(r);' '= err;'
trips 'substitutes.count > 0' $protocol/mirror.c 'next.is_partial = true;' \
    'next.is_partial = true, substitutes_add(r, e->message.at, slice_of(e->message.data.ptr, r->cfg.sector_len));'
trips 'r->covered <= r->applied' $protocol/holder.c 'r->covered = r->applied;' 'r->covered = r->accepted;'
trips 'r->offered_in !=' $protocol/holder.c '|| !holder_may_count_mirror(r)' '|| !r->cfg.state.set.is_in_sync'
trips 'BITMAP_MARKS' $protocol/bits.c 'return are_durable;' 'return are_durable || which == BITMAP_MARKS;'
trips 'BITMAP_DIRTY' $protocol/bits.c 'return are_durable;' 'return are_durable || which == BITMAP_DIRTY;'
trips 'b->durable[' $protocol/bits.c 'b->durable[i] &= b->saving[i];' ''
trips 'state.is_partial' $protocol/mirror.c 'next.is_partial = true;' ''
trips 'answer_flush' $protocol/mirror.c 'r->is_syncing || s->stage' '(r->is_syncing && s->syncing.kind == 0) || s->stage'
trips 'leave' $protocol/mirror.c 'if (!record_being_behind(r))' 'if (false)'
exit "$failed"
