# Reads lines of "round N host H NAME VALUE..". The first third of the rounds is warm-up. A value grows if
# its median in the last third is above its highest in the second; memory may be 5 % above.
function median(key, from, to,    i, j, below) {
    for (i = from; i <= to; i++) {
        below = 0
        for (j = from; j <= to; j++)
            below += value[key, j] < value[key, i] || (value[key, j] == value[key, i] && j < i)
        if (below == int((to - from + 1) / 2))
            return value[key, i]
    }
}
{
    rounds = $2
    for (i = 5; i < NF; i += 2) {
        key = "host " $4 " " $i
        if (rounds == 1)
            keys[++count] = key
        value[key, rounds] = $(i + 1) + 0
    }
}
END {
    if (rounds < 6) {
        print "growth is not judged: that takes 6 rounds"
        exit
    }
    third = int(rounds / 3)
    for (k = 1; k <= count; k++) {
        key = keys[k]
        before = 0
        for (i = third + 1; i <= 2 * third; i++)
            if (value[key, i] > before)
                before = value[key, i]
        after = median(key, rounds - third + 1, rounds)
        print (after > before * (key ~ /memory/ ? 1.05 : 1) ? "grows:" : "flat:"), key, before, "->", after
    }
}
