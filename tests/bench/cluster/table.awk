# Lines of ROW, SYSTEM, VALUE and UNIT, between tabs, to a Markdown table of the medians and ranges. The ratio says how
# many times better Shoal is. A figure without a unit is a rate: more is better.
BEGIN { FS = "\t"; other = "swarm" }

$2 != "shoal" { other = $2 }

!($1 in unit) { rows[++row_count] = $1; unit[$1] = $4 }

{
    for (i = ++count[$1, $2]; i > 1 && sorted[$1, $2, i - 1] > $3 + 0; i--)
        sorted[$1, $2, i] = sorted[$1, $2, i - 1]
    sorted[$1, $2, i] = $3 + 0
}

function median(row, name,    n) {
    n = count[row, name]
    return (sorted[row, name, int((n + 1) / 2)] + sorted[row, name, int(n / 2) + 1]) / 2
}

function rounded(value) { return sprintf(value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : "%.2f", value) }

function range(row, name,    n) {
    n = count[row, name]
    return n == 1 ? "" : " (" rounded(sorted[row, name, 1]) " to " rounded(sorted[row, name, n]) ")"
}

function cell(row, name) {
    if (!count[row, name])
        return ""
    return rounded(median(row, name)) (unit[row] == "" ? "" : " " unit[row]) range(row, name)
}

function ratio(row,    theirs, shoal) {
    theirs = median(row, other)
    shoal = median(row, "shoal")
    if (theirs == 0 || shoal == 0)
        return ""
    theirs = unit[row] == "" ? shoal / theirs : theirs / shoal
    return sprintf(theirs >= 10 ? "%.0f" : "%.1f", theirs)
}

END {
    print "| | " toupper(substr(other, 1, 1)) substr(other, 2) " | Shoal | ratio |\n|---|---|---|---|"
    for (r = 1; r <= row_count; r++)
        printf "| %s | %s | %s | %s |\n", rows[r], cell(rows[r], other), cell(rows[r], "shoal"), ratio(rows[r])
}
