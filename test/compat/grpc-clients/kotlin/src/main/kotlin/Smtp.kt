// What the handler of docs/java.md calls.

fun send(to: String) {
    println("sending $to.")
    Thread.sleep(if (to == "slow") 10_000 else 20)
    println("sent $to.")
}
