<?php

// What a program writes down, and the work of a producer. See ../ledger_test.go.
final class Ledger
{
    /** note appends a line in one write. */
    public static function note(...$words): void
    {
        $line = str_replace("\n", ' ', implode(' ', $words))."\n";
        file_put_contents(getenv('LEDGER'), $line, FILE_APPEND);
    }

    public static function run(string $job): void
    {
        self::note('run', $job, getenv('NAME'));
    }

    /** make calls $call with the name of a job until that throws nothing; each try is a job of its own. */
    public static function make(string $job, callable $call): void
    {
        $first = microtime(true);
        for ($attempt = 0; ; $attempt++) {
            $name = $attempt === 0 ? $job : "{$job}_$attempt";
            try {
                $call($name);
            } catch (Throwable $e) {
                self::note('unsure', $name, get_class($e), $e->getMessage());
                usleep(50000);
                continue;
            }
            self::note('made', $name, (int) ((microtime(true) - $first) * 1000));

            return;
        }
    }

    /** produce makes the jobs of this producer: $kinds maps a remainder of 40 to a maker. */
    public static function produce(array $kinds, callable $plain): void
    {
        $kinds = getenv('STEADY') ? [] : $kinds;
        for ($n = 0; $n < (int) getenv('JOBS') || ! file_exists(getenv('STOP')); $n++) {
            self::make(getenv('NAME').'-'.$n, $kinds[$n % 40] ?? $plain);
            usleep(1000 * (int) getenv('PAUSE'));
        }
    }
}
