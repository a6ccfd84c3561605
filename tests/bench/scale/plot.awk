# Cost over size as SVG, from the output of the benches scale and scheduler: a bar for each size.
function add(panel, size, value) {
    if (!(panel in bars)) titles[++panels] = panel
    sizes[panel, ++bars[panel]] = size
    values[panel, bars[panel]] = value
    if (value > highest[panel]) highest[panel] = value
}
function after(words,    rest) { rest = $0; sub(".*" words, "", rest); return rest + 0 }
function text(x, y, words) { printf "<text x=\"%d\" y=\"%d\">%s</text>\n", x, y, words }

function draw(panel, left, top,    i, x, step, height) {
    text(left + 160, top + 22, panel)
    step = 290 / bars[panel]
    for (i = 1; i <= bars[panel]; i++) {
        x = left + 15 + (i - 0.5) * step
        height = 110 * values[panel, i] / highest[panel]
        printf "<rect x=\"%d\" y=\"%.1f\" width=\"32\" height=\"%.1f\" fill=\"#3b78b0\"/>\n", x - 16, top + 160 - height, height
        text(x, top + 155 - height, sprintf("%.3g", values[panel, i]))
        text(x, top + 177, sizes[panel, i])
    }
}

/ of one service$/ { exit }
/^[0-9]+ nodes/ { nodes = $1; tasks = $3 < 1000 ? $3 : $3 / 1000 "k" }
/^  join / { add("Joining: CPU ms per node, by nodes", nodes, after("all daemons") / nodes) }
/^  global service / { add("Global service: CPU ms per node, by nodes", nodes, after("all daemons") / nodes) }
/^  idle / { add("Idle: % of a core per node, by nodes", nodes, 100 * after("all daemons") / $2 / nodes) }
/^  idle / { add("Memory: MB per node, by nodes", nodes, $(NF - 3) / 1024) }
/^  create, / { add("Placing: µs per task, by nodes/tasks", nodes "/" tasks, $6) }
/^  the updates finish/ { add("Leader: peak MB, by nodes/tasks", nodes "/" tasks, $(NF - 2)) }

END {
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"960\" height=\"%d\"", int((panels + 2) / 3) * 195
    print " font-family=\"sans-serif\" font-size=\"11\" text-anchor=\"middle\">"
    print "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>"
    for (p = 0; p < panels; p++) draw(titles[p + 1], p % 3 * 320, int(p / 3) * 195)
    print "</svg>"
}
